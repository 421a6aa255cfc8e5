package install

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/node/storage/hostdisk"
	"ringo/node/store"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/localpool"
	"ringo/storage/part"
)

// Replacement is the planned replacement of a lost boot disk. Run carries it out, or Close abandons it.
type Replacement struct {
	installer Installer
	target    *target
	pool      *localpool.Pool // of the remaining boot disk; nil if it has none
}

// PlanReplacement checks a disk for a node that was installed on two and has lost one. It writes nothing.
func (i Installer) PlanReplacement(q v1.NewBootDisk) (*Replacement, error) {
	mirror := i.Node.Config.Store().Mirror()
	if mirror == nil {
		return nil, errcode.Conflict.New("the node was not installed on two disks", "install it anew on two mirrored disks, and adopt its pools")
	}
	have := mirror.Partitions()
	if len(have) != store.MirrorCopies-1 {
		return nil, errcode.Conflict.New("the node has both its boot disks", "take the one out that is to be replaced")
	}
	t, err := i.open("disk", q.Disk)
	if err != nil {
		return nil, err
	}
	r := &Replacement{installer: i, target: t}
	if err := r.plan(have[0].Whole(), q.Erase); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

func (r *Replacement) plan(source hostdisk.Location, erase bool) (err error) {
	t, n := r.target, r.installer.Node
	if err := t.checkEmpty(erase); err != nil {
		return err
	}
	if have, want := t.disk.Info().Sector, source.Host().Info().Sector; have != want {
		return fmt.Errorf("%w: disk: %s has sectors of %d bytes, and needs %d like %s", ErrRefused, t.name, have, want, source)
	}
	table, err := part.Read(source.Host().Disk)
	if err != nil {
		return fmt.Errorf("%s: %w", source, err)
	}
	t.layout = copyLayout(source.Host().Disk, table, t.disk)
	i := slices.IndexFunc(table.Partitions, func(p part.Partition) bool { return p.Type == part.RingoPool })
	if i < 0 {
		return nil
	}
	h, err := source.Partition(table.Partitions[i].Number).SlabHeader()
	if err != nil { // its pool was deleted and wiped
		return nil
	}
	for _, p := range n.Pools.Locals() {
		if p.ID != localpool.IDOf(h) {
			continue
		}
		if r.pool, err = p.Use(); err != nil {
			return err
		}
		if l := r.pool.Manager.State().LUNs[h.LUN]; l != nil && h.Slab.Count(t.layout.pool.Size) < l.Slabs-l.FreeSlabs() {
			return fmt.Errorf("%w: disk: %s has %s for pool %s, which uses %s of %s", ErrRefused, t.name, size(t.layout.pool.Size), p.Name, size(uint64(l.Slabs-l.FreeSlabs())*uint64(h.Slab)), l)
		}
	}
	return nil
}

// Close closes the new disk.
func (r *Replacement) Close() error { return r.target.disk.Close() }

// Run writes the boot medium and the settings to the new disk, and replaces the lost disk in the pool. It returns the
// steps that it has done. The pool's copies are rebuilt afterwards.
func (r *Replacement) Run(ctx context.Context) (report []string, err error) {
	t, n := r.target, r.installer.Node
	err = n.WithoutUpdates(func() error {
		if err := t.layout.erase(t.disk); err != nil {
			return err
		}
		return t.layout.writeBoot(t.disk)
	})
	if err = errors.Join(err, r.Close()); err != nil {
		return nil, fmt.Errorf("%s is erased, and holds no system: %w", t.description, err)
	}
	n.Log.Warnf("disk %s: erased; it is a boot disk now", t.description)
	if err := n.Config.Store().Mirror().Join(t.at.Partition(t.layout.state.Number)); err != nil {
		return nil, fmt.Errorf("%s has not got the settings: %w", t.name, err)
	}
	report = []string{t.name + ": has the boot medium and the settings"}
	if r.pool == nil {
		return report, nil
	}
	partition := t.at.Partition(t.layout.pool.Number).String()
	line, err := r.joinPool(ctx, partition)
	if err != nil {
		return report, fmt.Errorf("%s has the boot medium and the settings, but pool %s lacks %s as the replacement: %w", t.name, r.pool.Name(), partition, err)
	}
	return append(report, line), nil
}

func (r *Replacement) joinPool(ctx context.Context, partition string) (report string, err error) {
	m, name := r.pool.Manager, r.pool.Name()
	lost := slices.DeleteFunc(m.State().LUNsOf(name), func(l *catalog.LUN) bool { return !m.Route(l.ID).Failed || l.Successor != 0 })
	if err := m.AddLUN(ctx, name, clusterpool.NewLUN{Name: partition, Local: true, Erase: true}); err != nil {
		return "", err
	}
	if len(lost) != 1 {
		return fmt.Sprintf("%s: has %s now", name, partition), nil
	}
	added, err := m.FindLUN(name, partition)
	if err == nil {
		err = m.Replace(ctx, lost[0], added.ID)
	}
	return fmt.Sprintf("%s: %s replaces %s; ringoctl pool show %[1]s has the progress", name, partition, lost[0]), err
}
