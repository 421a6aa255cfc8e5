package pools

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/internal/plural"
	"ringo/node/storage"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/localpool"
)

// areDisks reports whether all names denote disks for a local pool, rather than SAN/NUMBER or NODE:DISK. A path
// such as /dev/sda counts as a disk, so that it gets the error for an unknown disk.
func areDisks(names ...string) bool {
	return !slices.ContainsFunc(names, func(name string) bool { return strings.ContainsAny(name, "/:") && name[0] != '/' })
}

// checkLocalName fails if this node already has or sees a pool with the name. A local pool that has lost all its
// disks does not count: VMs may still refer to it, so it cannot be detached to free the name.
func (p *Manager) checkLocalName(name string) error {
	if errors.Is(p.Node.Pools.Unusable()[name], localpool.ErrNoDisk) {
		return nil
	}
	if slices.ContainsFunc(p.Volumes.Pools(), func(x v1.Pool) bool { return x.Name == name }) {
		return errcode.Conflict.New("name: the node has a pool "+name+" already", "choose another name")
	}
	return nil
}

// createLocal creates a local pool, and adds it to ringo.yaml.
func (p *Manager) createLocal(ctx context.Context, n v1.NewClusterPool) error {
	if err := p.checkLocalName(n.Name); err != nil {
		return err
	}
	disks, err := p.Node.NewPoolDisks(nil, n.LUNs, n.Erase)
	if err != nil {
		return err
	}
	if n.Copies = cmp.Or(n.Copies, min(len(n.LUNs), 2)); n.Copies > len(n.LUNs) {
		return fault.Field("copies", "each of %d needs a disk of its own, and the pool would have %d", n.Copies, len(n.LUNs))
	}
	if !n.Erase { // check all disks before the first is formatted
		if err := p.Node.CheckEmpty(disks); err != nil {
			return err
		}
	}
	draft, err := p.Node.Pools.NewDraft(n.Name)
	if err != nil {
		return err
	}
	m := draft.Manager
	if err := createPool(ctx, m, n.Name, n.Copies, n.Encryption); err != nil {
		return errors.Join(err, draft.Close())
	}
	for i, disk := range disks {
		if err := m.AddLUN(ctx, n.Name, disk); err != nil {
			defer draft.Close()
			return abandon(context.WithoutCancel(ctx), m, n.Name, n.LUNs[:i], err)
		}
	}
	return p.Node.DefinePool(draft)
}

// addLocal adds a disk to a local pool.
func (p *Manager) addLocal(ctx context.Context, pool *storage.LocalPool, a v1.AddLUN) error {
	open, err := pool.Use()
	if err != nil {
		return err
	}
	s := open.Manager.State()
	switch now := s.Pools[pool.Name]; {
	case now == nil:
		return errcode.NotFound.New("pool "+pool.Name+" is being deleted", "")
	case !areDisks(a.LUN) || a.Adopt:
		return fault.FieldWithRemedy("lun", remedy.ListDisks, "%s is a local pool; name a disk of this node, not %q", pool.Name, a.LUN)
	case a.Copies != 0 && (a.Copies < now.Copies || a.Copies > len(s.LUNs)+1):
		return fault.Field("copies", "found %d, expected at least the pool's %d, and at most one for each of its %d disks", a.Copies, now.Copies, len(s.LUNs)+1)
	}
	disks, err := p.Node.NewPoolDisks(open, []string{a.LUN}, a.Erase)
	if err != nil {
		return err
	}
	disks[0].Copies = a.Copies
	return open.Manager.AddLUN(ctx, pool.Name, disks[0])
}

// startAdoptLocal starts a task that adopts the local pool on the given disks.
func (p *Manager) startAdoptLocal(u users.User, name string, a v1.Adopt) (*task.Task, error) {
	known := p.Node.Pools.Local(name)
	if known == nil || p.Node.Pools.Manager(name) != nil {
		if err := p.checkLocalName(name); err != nil {
			return nil, err
		}
	}
	if err := clusterpool.CheckPoolName(name); err != nil {
		return nil, err
	}
	disks, err := p.Node.NewPoolDisks(nil, a.LUNs, false)
	if err != nil {
		return nil, err
	}
	for i := range disks {
		disks[i].RecoveryKey = a.RecoveryKey
	}
	return p.Tasks.Start(u.Name, "adopt pool "+name, 0, func(ctx context.Context, t *task.Task) error {
		var warnings []string
		draft, err := p.Node.Pools.AdoptDraft(name, a.LUNs, a.Force)
		if errors.Is(err, localpool.ErrNoCatalog) {
			draft, warnings, err = p.adoptLabels(ctx, name, disks, a.Force)
		}
		if err == nil && draft != nil {
			err = p.Node.DefinePool(draft)
		}
		if err != nil {
			return err
		}
		if a.RecoveryKey != "" {
			if err := p.Volumes.Unlock(name, a.RecoveryKey); err != nil {
				return fmt.Errorf("pool %s is adopted, but: %w", name, err)
			}
		}
		d, err := p.Volumes.Pool(name)
		lines := []string{fmt.Sprintf("%s: adopted, with %s", name, plural.Of(d.Volumes, "volume"))}
		for _, warning := range slices.Concat(warnings, p.adoptionWarnings(name)) {
			lines = append(lines, "warning: "+warning)
		}
		t.SetResult(lines...)
		return err
	})
}

// adoptLabels builds a local pool from disks that have labels but no catalog, such as the disks of a former
// cluster.
func (p *Manager) adoptLabels(ctx context.Context, name string, disks []clusterpool.NewLUN, force bool) (_ *storage.Draft, warnings []string, err error) {
	for _, d := range disks {
		if err := p.Node.CheckNotInCluster(d.Name); err != nil {
			return nil, nil, err
		}
	}
	draft, err := p.Node.Pools.NewDraft(name)
	if err != nil {
		return nil, nil, err
	}
	for i := 0; i < len(disks) && err == nil; i++ {
		err = draft.Manager.AdoptLUN(ctx, name, disks[i])
	}
	var found *clusterpool.Adoption
	if err == nil {
		found, err = draft.Manager.Adopt(ctx, name, force)
	}
	if err != nil {
		return nil, nil, errors.Join(err, draft.Close())
	}
	warnings = found.Warnings
	if len(found.Definitions) > 0 {
		warnings = append(warnings, "the disks have definitions of HA VMs, which only the adoption as a cluster pool restores: name them as NODE:DISK")
	}
	return draft, warnings, nil
}

// deleteLocal deletes an empty local pool, and removes it from ringo.yaml.
func (p *Manager) deleteLocal(ctx context.Context, m *clusterpool.Manager, name string) error {
	if err := p.Node.CheckPoolUnnamed(name); err != nil {
		return err
	}
	if err := m.DeletePool(ctx, name); err != nil && !errors.Is(err, catalog.ErrNotFound) {
		return err
	}
	return p.Node.UndefinePool(name)
}
