package define

import (
	"context"
	"fmt"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/vm/locate"
	"ringo/node/errdefs"
	"ringo/node/snapshot"
)

// Original returns the definition that a clone on this node would copy. from is a name or a selector.
func (s *Editor) Original(from string) (*bundle.VM, error) {
	t, err := s.remoteTemplate(from)
	if err != nil {
		return nil, err
	}
	if t != nil {
		return t.Definition, nil
	}
	if d := s.Node.VMs.Stored(from); d != nil {
		return d, nil
	}
	return nil, fmt.Errorf("%w: %q", errdefs.ErrNoVM, from)
}

// planClone plans the clone of a VM on this node, of an HA VM, or of another member's template.
func (p *provisioning) planClone() (*snapshot.Clone, error) {
	stored, err := p.Snapshots.Stored(p.From, p.Snapshot)
	if err != nil {
		return nil, err
	}
	o := snapshot.CloneOptions{Snapshot: stored, Pool: p.Pool, Linked: p.Linked, Decrypt: p.Decrypt, ShareReadOnly: p.ShareReadOnly}
	t, err := p.remoteTemplate(p.From)
	if err != nil {
		return nil, err
	}
	if t == nil {
		return p.Node.Clones.Clone(p.From, p.Name, o)
	}
	return p.Node.Clones.CloneRemote(t, p.Name, o)
}

// remoteTemplate returns another member's template from its inventory. It returns nil if the name is an HA VM's, or a
// VM's on this node, or no VM's. It fails for any other VM that this node cannot clone.
func (s *Editor) remoteTemplate(from string) (*snapshot.RemoteTemplate, error) {
	if _, absent := s.Node.VMs.Identity(from); absent == nil {
		return nil, nil
	}
	found := s.Locator.Remote(from)
	if len(found) == 0 {
		return nil, nil
	}
	r := found[0]
	const cloneThere = "create the VM on that node, and then migrate it"
	switch {
	case len(found) > 1:
		return nil, errcode.Conflict.New(fmt.Sprintf("the nodes %s and %s each have a VM %s", r.Node, found[1].Node, from), "rename one of the two")
	case !r.Template:
		return nil, errcode.Conflict.New("the VM "+r.Name+" is on node "+r.Node+", and only a template is cloned from another node", cloneThere)
	case r.Partial:
		return nil, errcode.Conflict.New("the cluster had no room for the definition of the template "+r.Name+" on node "+r.Node, cloneThere)
	}
	text := []byte(r.Definition)
	d, invalid := s.Node.VMs.Validate(r.Name, text)
	if invalid != nil { // it may name a pool of its node, which is the better reason to give
		d = s.Node.Config.Bundle().SkimVM(text)
	}
	if d != nil {
		if err := s.Node.VMs.CheckPortable(d); err != nil {
			return nil, errcode.Conflict.New(fmt.Sprintf("the template %s is on node %s, and %v", r.Name, r.Node, err), cloneThere)
		}
	}
	if invalid != nil {
		return nil, fmt.Errorf("the template %s of node %s: %w", r.Name, r.Node, invalid)
	}
	confirm := func(ctx context.Context) error { return s.confirmTemplate(ctx, r) }
	return &snapshot.RemoteTemplate{Definition: d, Text: text, Identity: r.Identity, NVRAM: r.NVRAM, Confirm: confirm}, nil
}

// confirmTemplate fails if another member's template has changed since r was read. It also asks that member, whose
// report may be on its way.
func (s *Editor) confirmTemplate(ctx context.Context, r locate.Remote) error {
	if err := s.Cluster.Member.CatchUp(ctx); err != nil {
		return err
	}
	selector := r.Ref().Selector()
	changed := errcode.Stale.New("the template "+r.Name+" was changed or deleted meanwhile", "look at it, and try again")
	if now := s.Locator.Remote(selector); len(now) != 1 || now[0].Definition != r.Definition {
		return changed
	}
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	v, err := s.Cluster.Peers.API(s.Cluster.SystemUser(), r.Node).VMs().Get(ctx, selector)
	if v1.CodeOf(err) == errcode.NoVM || err == nil && !v.Latest().Template {
		return changed
	}
	return nil
}
