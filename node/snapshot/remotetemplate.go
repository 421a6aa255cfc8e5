package snapshot

import (
	"context"
	"fmt"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/internal/vmid"
	"ringo/node/vm"
	"ringo/storage/catalog"
)

// A node can clone the template of another member if its disks are in cluster pools. Nothing holds the template on its
// own node meanwhile, which may be down or cut off. So that node can convert it to a VM or delete it, and the catalog
// decides whether the clone is good:
//
//   - No VM acquires a sealed volume, and a volume with linked clones is neither unsealed nor deleted.
//   - A full clone is discarded if a VM has acquired one of the volumes since the plan, or if a volume was replaced.

// RemoteTemplate is a template without HA of another member.
type RemoteTemplate struct {
	Definition *bundle.VM
	Text       []byte
	Identity   vmid.Identity
	NVRAM      []byte // as stored, so it may be sealed
	// Confirm fails if it is no longer a template with this definition, as far as the cluster knows.
	Confirm func(context.Context) error
}

// volumeMark changes when a cluster volume may have got other content.
type volumeMark struct {
	id     catalog.ID
	starts uint64
}

// CloneRemote plans the copy of another member's template.
func (cl *Clones) CloneRemote(t *RemoteTemplate, name string, o CloneOptions) (*Clone, error) {
	if _, err := cl.env.VMs.Identity(name); err == nil {
		return nil, fmt.Errorf("VM %s: %w", name, vm.ErrExists)
	}
	if o.Snapshot != "" {
		return nil, errcode.Conflict.New(t.Definition.Name+" is a template, which has no snapshots", "leave the snapshot out")
	}
	c := &Clone{clones: cl, snapshots: cl.snapshots, env: cl.env, options: o, original: t.Definition.Name, remote: t, name: name}
	c.release = func() {}
	c.end = func() error { return nil }
	if err := c.plan(); err != nil {
		return nil, err
	}
	c.marks = map[string]volumeMark{}
	for _, x := range c.volumes {
		mark, err := c.markOf(x.from)
		if err != nil {
			return nil, fmt.Errorf("template %s: %w", c.original, err)
		}
		c.marks[x.from] = mark
	}
	return c, nil
}

func (c *Clone) markOf(full string) (volumeMark, error) {
	p := c.env.Pools.ClusterPool(full)
	if p == nil {
		return volumeMark{}, errcode.Conflict.Errorf("its volume %s is in no cluster pool", full)
	}
	_, name, _ := strings.Cut(full, "/")
	v, _, err := p.Find(name)
	if err != nil {
		return volumeMark{}, err
	}
	return volumeMark{v.ID, v.Starts}, nil
}

// confirmRemote fails if the original is another member's template, and it or one of its volumes has changed since the
// plan.
func (c *Clone) confirmRemote(ctx context.Context) error {
	if c.remote == nil {
		return nil
	}
	if err := c.remote.Confirm(ctx); err != nil {
		return err
	}
	for full, planned := range c.marks {
		if now, err := c.markOf(full); err != nil || now != planned {
			return errcode.Stale.New("the volume "+full+" of the template "+c.original+" was used or deleted meanwhile", "look at the template, and try again")
		}
	}
	return nil
}

// deleteRemoteBases is deleteBases for another member's template.
func (c *Clone) deleteRemoteBases() error {
	o := owner{names: c.remote.Identity.Names(c.original), identity: c.remote.Identity}
	for _, x := range c.snapshots.checkpoints() {
		if _, _, ok := o.nameIn(x.Info); !ok || !isBackup(x.name) || c.env.Pools.ClusterPool(x.pool.Name) == nil {
			continue
		}
		a, err := c.snapshots.header(x.pool, x.full(), x.Name)
		if err == nil && o.owns(a) {
			err = c.snapshots.remove(x.full())
		}
		if err != nil {
			return err
		}
	}
	return nil
}
