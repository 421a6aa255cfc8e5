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
	"ringo/storage/clusterpool/slab"
	"ringo/storage/localpool"
	"ringo/storage/part"
)

var (
	errBothDisks = errcode.Conflict.New("the node has both its boot disks", "take the one out that is to be replaced")
	errNoMirror  = errcode.Conflict.New("the node cannot get a second boot disk: it was installed on one disk by release 0.4 or earlier, or it is not installed",
		"to protect its volumes, move them to a new pool of two other disks; to mirror the boot disk too, then install the node anew, and adopt that pool")
)

// Replacement is the plan to give a node a second boot disk: as a mirror of its only one, or in place of a lost one.
// Run carries it out, or Close abandons it.
type Replacement struct {
	installer Installer
	target    *target            // nil if the new disk has the boot medium and the settings already
	pool      *localpool.Pool    // of the other boot disk; nil if it has none
	partition clusterpool.NewLUN // the new disk's partition for the pool; no Name if the pool has it already
	first     bool               // the node has never had a second boot disk
}

// PlanReplacement checks a disk for an installed node that has only one boot disk. It writes nothing.
func (i Installer) PlanReplacement(q v1.NewBootDisk) (*Replacement, error) {
	settings := i.Node.Config.Store()
	if err := settings.Err(); err != nil {
		return nil, err
	}
	mirror := settings.Mirror()
	if mirror == nil {
		return nil, errNoMirror
	}
	have := mirror.Partitions()
	if len(have) != store.MirrorCopies-1 {
		return i.planRest(have, q)
	}
	t, err := i.open("disk", q.Disk)
	if err != nil {
		return nil, err
	}
	r := &Replacement{installer: i, target: t, first: mirror.IsSingle()}
	if err := r.plan(have[0].Whole(), q.Erase); err != nil {
		return nil, errors.Join(err, r.Close())
	}
	return r, nil
}

// planRest plans what an interrupted Run has left: the disk has the settings, but no copy of the pool.
func (i Installer) planRest(have []hostdisk.Location, q v1.NewBootDisk) (*Replacement, error) {
	at, err := i.Node.Disks.Find(q.Disk)
	if err != nil {
		return nil, errBothDisks
	}
	own := slices.IndexFunc(have, func(state hostdisk.Location) bool { return state.Whole().String() == at.String() })
	if own < 0 {
		return nil, errBothDisks
	}
	pool, _, err := i.poolOn(have[(own+1)%len(have)].Whole())
	if err != nil {
		return nil, err
	}
	partition, ok := poolPartition(at)
	if pool == nil || !ok {
		return nil, errBothDisks
	}
	r, s := &Replacement{installer: i, pool: pool}, pool.Manager.State()
	if h, err := partition.SlabHeader(); err == nil && s.LUNs[h.LUN] != nil {
		if r.copies() >= store.MirrorCopies {
			return nil, errBothDisks
		}
		return r, nil
	}
	disks, err := i.Node.NewPoolDisks(pool, []string{partition.String()}, q.Erase)
	if err != nil {
		return nil, err
	}
	r.partition = disks[0]
	return r, nil
}

// poolPartition returns the partition that an installed disk has for a pool.
func poolPartition(disk hostdisk.Location) (hostdisk.Location, bool) {
	table, err := part.Read(disk.Host().Disk)
	if err != nil {
		return hostdisk.Location{}, false
	}
	i := slices.IndexFunc(table.Partitions, func(p part.Partition) bool { return p.Type == part.RingoPool || p.Type == part.RingoSealedPool })
	if i < 0 {
		return hostdisk.Location{}, false
	}
	return disk.Partition(table.Partitions[i].Number), true
}

// poolOn returns the node's local pool on a boot disk, and its header there; nil if it was deleted or detached.
func (i Installer) poolOn(disk hostdisk.Location) (*localpool.Pool, *slab.Header, error) {
	partition, ok := poolPartition(disk)
	if !ok {
		return nil, nil, nil
	}
	h, err := partition.SlabHeader()
	if err != nil {
		return nil, nil, nil
	}
	for _, p := range i.Node.Pools.Locals() {
		if p.ID == localpool.IDOf(h) {
			open, err := p.Use()
			return open, h, err
		}
	}
	return nil, nil, nil
}

func (r *Replacement) plan(source hostdisk.Location, erase bool) error {
	t := r.target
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
	t.layout = copyLayout(source.Host().Disk, table, t.disk, r.installer.Node.SealKey())
	pool, h, err := r.installer.poolOn(source)
	if pool == nil {
		return err
	}
	r.pool = pool
	if l := pool.Manager.State().LUNs[h.LUN]; l != nil && h.Slab.Count(t.layout.pool.Size) < l.Slabs-l.FreeSlabs() {
		used := uint64(l.Slabs-l.FreeSlabs()) * uint64(h.Slab)
		return fmt.Errorf("%w: disk: %s has %s for pool %s, which uses %s of %s", ErrRefused, t.name, size(t.layout.pool.Size), pool.Name(), size(used), l)
	}
	return nil
}

// Close closes the new disk.
func (r *Replacement) Close() error {
	if r.target == nil {
		return nil
	}
	return r.target.disk.Close()
}

// Run writes the boot medium and the settings to the new disk, and adds it to the pool. It returns the steps that it
// has done. The pool's copies are built afterwards.
func (r *Replacement) Run(ctx context.Context) (report []string, err error) {
	if t := r.target; t != nil {
		if err := r.makeBootDisk(); err != nil {
			return nil, err
		}
		report = []string{t.name + ": has the boot medium and the settings"}
		r.partition = clusterpool.NewLUN{Name: t.at.Partition(t.layout.pool.Number).String(), Local: true, Erase: true}
	}
	if r.pool == nil {
		return append(report, "no volume is copied, since the other boot disk has no local pool of this node"), nil
	}
	line, err := r.joinPool(ctx)
	if err != nil {
		return report, fmt.Errorf("the disk has the boot medium and the settings, but no copy of pool %s: %w", r.pool.Name(), err)
	}
	return append(report, fmt.Sprintf("%s: %s; ringoctl pool show %[1]s has the progress", r.pool.Name(), line)), nil
}

func (r *Replacement) makeBootDisk() error {
	t, n := r.target, r.installer.Node
	err := n.WithoutUpdates(func() error {
		if err := t.layout.erase(t.disk); err != nil {
			return err
		}
		return t.layout.writeBoot(t.disk)
	})
	if err = errors.Join(err, r.Close()); err != nil {
		return fmt.Errorf("%s is erased, and holds no system: %w", t.description, err)
	}
	n.Log.Warnf("disk %s: erased; it is a boot disk now", t.description)
	if err := n.Config.Store().Mirror().Join(t.at.Partition(t.layout.state.Number)); err != nil {
		return fmt.Errorf("%s has not got the settings: %w", t.name, err)
	}
	return nil
}

// copies returns how many copies the pool gives to new volumes; 0 if it is being deleted.
func (r *Replacement) copies() int {
	if p := r.pool.Manager.State().Pools[r.pool.Name()]; p != nil {
		return p.Copies
	}
	return 0
}

// joinPool adds the partition to the pool. It takes the place of a lost disk, or else gets the second copies.
func (r *Replacement) joinPool(ctx context.Context) (report string, err error) {
	m, name := r.pool.Manager, r.pool.Name()
	if r.partition.Name == "" {
		return r.raiseCopies(ctx)
	}
	lost := slices.DeleteFunc(m.State().LUNsOf(name), func(l *catalog.LUN) bool { return !m.Route(l.ID).Failed || l.Successor != 0 })
	if r.first || len(lost) != 1 {
		r.partition.Copies = max(r.copies(), store.MirrorCopies)
		err := m.AddLUN(ctx, name, r.partition)
		return fmt.Sprintf("has %s now, and keeps %d copies", r.partition.Name, r.copies()), err
	}
	if err := m.AddLUN(ctx, name, r.partition); err != nil {
		return "", err
	}
	added, err := m.FindLUN(name, r.partition.Name)
	if err == nil {
		err = m.Replace(ctx, lost[0], added.ID)
	}
	return fmt.Sprintf("%s replaces %s", r.partition.Name, lost[0]), err
}

func (r *Replacement) raiseCopies(ctx context.Context) (report string, err error) {
	if r.copies() < store.MirrorCopies {
		err = r.pool.RaiseCopies(ctx, store.MirrorCopies)
	}
	return fmt.Sprintf("keeps %d copies", r.copies()), err
}
