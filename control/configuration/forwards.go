package configuration

import (
	"context"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/config/settings"
	"ringo/control/user/users"
)

// RenameForwardTarget lets the port forwards to a VM follow its rename, in the cluster's settings and in this node's own
// networks. If to is empty, it removes them. It returns the networks that it has changed. It writes nothing unless a forward has the old name.
//
// hasNamesake says that another VM still has the old name. The cluster's forwards may mean either, so they stay.
func (d *Definitions) RenameForwardTarget(ctx context.Context, u users.User, from, to string, hasNamesake bool) (changed []string, err error) {
	defer d.Locks.Lock("definitions")()
	isOwn := func(network string) bool { return !d.IsShared("networks", network) }
	var inCluster []string
	if _, shared, absent := d.Shared.sharedSettings(); absent == nil {
		inCluster = shared.RenameForwardTarget(from, to, everyNetwork)
	}
	var own []string
	for _, w := range d.Current().Networks {
		if slices.ContainsFunc(w.NAT.Forwards, func(f bundle.Forward) bool { return f.VM == from }) && isOwn(w.Name) {
			own = append(own, w.Name)
		}
	}
	if f, _ := bundle.ParseForward("tcp/1=" + to); f.VM != to && len(own)+len(inCluster) > 0 {
		return nil, errcode.Invalid.New("a forward would take the name "+to+" for an address", "")
	}
	rewrite := func(shared bool, networks []string) error {
		if len(networks) == 0 {
			return nil
		}
		_, err := d.edit(ctx, u, "networks", shared, func(t *settings.Tree) error {
			t.RenameForwardTarget(from, to, func(network string) bool { return slices.Contains(networks, network) })
			return nil
		})
		if err == nil {
			changed = append(changed, networks...)
		}
		return err
	}
	if err := rewrite(false, own); err != nil {
		return nil, err
	}
	if hasNamesake && len(inCluster) > 0 {
		return changed, errcode.Conflict.New("another VM has that name too", "")
	}
	err = rewrite(true, inCluster)
	return changed, err
}

func everyNetwork(string) bool { return true }
