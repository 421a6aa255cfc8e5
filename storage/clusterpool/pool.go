package clusterpool

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/internal/limits"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// Pool is a cluster pool as this node uses it. Methods that pool.Pool has too behave the same and return the same
// errors. A snapshot is VOLUME@SNAPSHOT, and lies in the slabs of its volume.
type Pool struct {
	manager *Manager
	name    string
}

// Pool returns the pool of a name; nil if the cluster has none.
func (m *Manager) Pool(name string) *Pool {
	if m.State().Pools[name] == nil {
		return nil
	}
	return &Pool{m, name}
}

func (p *Pool) record() catalog.Pool {
	if now := p.manager.State().Pools[p.name]; now != nil {
		return *now
	}
	return catalog.Pool{Name: p.name}
}

// Sector is the sector size of the volumes.
func (p *Pool) Sector() uint32 { return cmp.Or(p.record().Sector, 512) }

// Space returns the capacity for volumes with the pool's number of copies, and how much of it is free.
// What only the trash has counts as free.
func (p *Pool) Space() (all, free uint64) {
	s, record := p.manager.State(), p.record()
	trash := map[string]uint32{}
	for _, v := range p.manager.surveyOf(s).irregular {
		for _, g := range v.Legs {
			if v.Pool == p.name && !v.Listed() {
				trash[g.Domain] += g.Length()
			}
		}
	}
	var sizes, rests []uint64
	for _, d := range s.Domains(p.name) {
		sizes, rests = append(sizes, uint64(d.Slabs)), append(rests, uint64(d.Free+trash[d.Name]))
	}
	return mirrored(sizes, record.Copies) * record.Slab, mirrored(rests, record.Copies) * record.Slab
}

// mirrored is how many slabs can have so many copies, each in another domain. A domain that is larger
// than that holds one copy of everything, and the others share the rest.
func mirrored(domains []uint64, copies int) uint64 {
	slices.Sort(domains)
	for copies = min(copies, len(domains)); copies > 0; copies-- {
		sum := uint64(0)
		for _, n := range domains {
			sum += n
		}
		if each := sum / uint64(copies); domains[len(domains)-1] <= each {
			return each
		}
		domains = domains[:len(domains)-1]
	}
	return 0
}

// Volumes lists the volumes and their snapshots by name.
func (p *Pool) Volumes() []pool.Info { return p.WithPrefix("") }

// WithPrefix returns those of Volumes whose names begin with a prefix. Its work does not depend on the others.
func (p *Pool) WithPrefix(prefix string) (all []pool.Info) {
	volume, _, _ := strings.Cut(prefix, "@")
	s := p.manager.State()
	for _, e := range s.EmbeddedWithPrefix(p.name, prefix) {
		all = append(all, infoOfEmbedded(e))
	}
	for v := range s.WithPrefix(p.name, volume) {
		if !v.Listed() || v.Incomplete || isNVRAM(v.Name) {
			continue
		}
		if strings.HasPrefix(v.Name, prefix) {
			all = append(all, infoOf(v))
		}
		for _, x := range v.Snapshots {
			if info := infoOfSnapshot(v, x); strings.HasPrefix(info.Name, prefix) {
				all = append(all, info)
			}
		}
	}
	slices.SortFunc(all, func(a, b pool.Info) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Stat returns the entry of Volumes that has a name.
func (p *Pool) Stat(name string) (pool.Info, bool) {
	v, snapshot, err := p.Find(name)
	if err != nil {
		return pool.Info{}, false
	}
	if i := slices.IndexFunc(v.Embedded, func(e catalog.Embedded) bool { return e.Name == snapshot }); i >= 0 {
		return infoOfEmbedded(v.Embedded[i]), true
	}
	if i := slices.IndexFunc(v.Snapshots, func(x catalog.Snapshot) bool { return x.Name == snapshot }); i >= 0 {
		return infoOfSnapshot(v, v.Snapshots[i]), true
	}
	return infoOf(v), true
}

func infoOf(v *catalog.Volume) pool.Info {
	return pool.Info{Name: v.Name, Size: v.Size, Used: v.Used, InUse: v.User() != "", Snapshot: strings.Contains(v.Name, "@")}
}

func infoOfSnapshot(v *catalog.Volume, x catalog.Snapshot) pool.Info {
	return pool.Info{Name: v.Name + "@" + x.Name, Size: x.Size, Used: x.Used, Snapshot: true}
}

// Find returns the record of a volume. If name is VOLUME@SNAPSHOT, it also returns the snapshot. An embedded
// volume counts as a snapshot of its host, under its whole name.
func (p *Pool) Find(name string) (v *catalog.Volume, snapshot string, err error) {
	s := p.manager.State()
	if isEmbedded(name) {
		if host, _ := s.FindEmbedded(p.name, name); host != nil {
			return host, name, nil
		}
	}
	if v = s.Find(p.name, name); v == nil {
		volume, rest, _ := strings.Cut(name, "@")
		v, snapshot = s.Find(p.name, volume), rest
		if v != nil && !slices.ContainsFunc(v.Snapshots, func(x catalog.Snapshot) bool { return x.Name == rest }) {
			v = nil
		}
	}
	if v == nil || v.Incomplete || isNVRAM(v.Name) {
		return nil, "", fmt.Errorf("%w: %s/%s", pool.ErrAbsent, p.name, name)
	}
	return v, snapshot, nil
}

// findVolume returns the record of a volume. It refuses the name of a snapshot.
func (p *Pool) findVolume(name string) (*catalog.Volume, error) {
	v, snapshot, err := p.Find(name)
	if err == nil && snapshot != "" {
		return nil, fmt.Errorf("volume %s/%s: %w: it is a snapshot", p.name, name, block.ErrReadOnly)
	}
	return v, err
}

func (p *Pool) findWritable(name string) (*catalog.Volume, error) {
	v, err := p.findVolume(name)
	if err != nil {
		return nil, err
	}
	return v, checkWritable(v)
}

func checkWritable(v *catalog.Volume) error {
	if !v.Listed() {
		return fmt.Errorf("%w: %s", pool.ErrAbsent, v.FullName())
	}
	if v.Sealed {
		return fmt.Errorf("volume %s: %w: it is a template; use a linked clone of it", v.FullName(), block.ErrReadOnly)
	}
	return nil
}

// holdToWrite holds a volume for a task that changes it. It checks again that the volume is writable, because it may
// have become a template since it was found.
func (m *Manager) holdToWrite(id catalog.ID) (*owned, error) {
	o, err := m.hold(id, task, Definition{})
	if err != nil {
		return nil, err
	}
	_, v, err := o.legs.owner()
	if err == nil {
		err = checkWritable(v)
	}
	if err != nil {
		o.release()
		return nil, err
	}
	return o, nil
}

var task = catalog.Holder{Kind: catalog.Task}

// Volume opens a volume for a task. It is read-only if it is a snapshot or a template, or has readers.
// What was read may be wrong if closing it fails: a node that is cut off loses the volume.
func (p *Pool) Volume(name string) (block.Disk, error) {
	v, snapshot, err := p.Find(name)
	if err != nil {
		return nil, err
	}
	if isEmbedded(snapshot) {
		return p.openEmbedded(name)
	}
	how := writing
	if snapshot != "" || v.Sealed || len(v.Readers) > 0 {
		how = reading
	}
	return disk(p.open(v, snapshot, how, true))
}

// OpenReadOnly opens a volume or a snapshot that any number of VMs on any nodes may read. Nobody
// writes to the volume meanwhile, unless this node does and it is a snapshot that is opened.
func (p *Pool) OpenReadOnly(name string) (block.Disk, error) {
	v, snapshot, err := p.Find(name)
	if err != nil {
		return nil, err
	}
	return disk(p.open(v, snapshot, reading, false))
}

// OpenResting opens a volume for reading while its user on this node does not write; see pool.Pool.OpenResting. If
// closing the disk fails, the data that was read may be wrong.
func (p *Pool) OpenResting(name string) (block.Disk, error) {
	v, snapshot, err := p.Find(name)
	if err != nil {
		return nil, err
	}
	return disk(p.open(v, snapshot, resting, true))
}

func disk(h *block.Handle, err error) (block.Disk, error) {
	if err != nil {
		return nil, err
	}
	return h, nil
}

func (p *Pool) open(v *catalog.Volume, snapshot string, how access, forTask bool) (*block.Handle, error) {
	m := p.manager
	var o *owned
	var err error
	switch {
	case how == writing:
		o, err = m.holdToWrite(v.ID)
	case snapshot != "" && m.State().IsLocal() && !v.Sealed && len(v.Readers) == 0: // as its owner, so that its VM can start meanwhile
		o, err = m.hold(v.ID, task, Definition{})
	case m.lookup(v.ID) == nil:
		return m.openShared(v.ID, snapshot, forTask)
	default:
		o, err = m.hold(v.ID, task, Definition{})
	}
	if err != nil {
		return nil, err
	}
	h, err := o.content.open(snapshot, how, o.release)
	if err != nil {
		o.release()
		return nil, fmt.Errorf("volume %s: %w", v.FullName(), err)
	}
	return h, nil
}

// withVolume runs an operation on the private pool of a volume, as its owner.
func (p *Pool) withVolume(v *catalog.Volume, u catalog.Update, f func(*pool.Pool) error) error {
	o, err := p.manager.hold(v.ID, task, Definition{})
	if err != nil {
		return err
	}
	defer o.release()
	return o.change(u, f)
}

// withFreeing is withVolume for an operation that frees space; see owned.compactIfUnused.
func (p *Pool) withFreeing(v *catalog.Volume, limit time.Duration, f func(*pool.Pool) error) error {
	o, err := p.manager.hold(v.ID, task, Definition{})
	if err != nil {
		return err
	}
	defer o.release()
	if err := o.change(catalog.Update{}, f); err != nil {
		return err
	}
	o.compactIfUnused(limit)
	return nil
}

// edit commits a user's change. A repair that comes between does not make it fail.
func (m *Manager) edit(v *catalog.Volume, e catalog.Edit) error {
	for {
		e.Volume, e.Epoch = v.ID, v.Epoch
		err := m.propose(m.life, &catalog.Change{Edit: new(e)})
		now := m.State().Volumes[v.ID]
		if !errors.Is(err, catalog.ErrStale) || now == nil || now.Epoch == v.Epoch || now.Starts != v.Starts || now.Trashed != v.Trashed {
			return translate(err)
		}
		v = now
	}
}

// ResizeKeeping lets a volume grow, also while a VM on any node uses it. It shrinks one that no other node uses, and
// keeps no copy of it.
func (p *Pool) ResizeKeeping(name string, size uint64) error {
	v, err := p.findWritable(name)
	switch {
	case err != nil || size == v.Size:
		return err
	case size == 0 || size%uint64(p.Sector()) != 0 || size > pool.MaxSize(v.Extent):
		return fmt.Errorf("%w: size: want a multiple of %d bytes up to %s for volume %s", catalog.ErrInvalid, p.Sector(), limits.FormatBytes(pool.MaxSize(v.Extent)), v.FullName())
	case size < v.Size:
		return p.shrink(v, size)
	}
	if err := p.manager.edit(v, catalog.Edit{Grow: size}); err != nil || v.User() != "" {
		return err
	}
	// Its next owner would do the same, but a reader would not.
	return p.withVolume(v, catalog.Update{}, func(*pool.Pool) error { return nil })
}

func (p *Pool) shrink(v *catalog.Volume, size uint64) error {
	o, err := p.manager.holdToWrite(v.ID)
	if err != nil {
		return err
	}
	defer o.release()
	if err := o.shrink(size); err != nil {
		return err
	}
	o.compactIfUnused(math.MaxInt64)
	return nil
}

// SetCopies sets how many copies a volume has. They are added or removed in the background.
func (p *Pool) SetCopies(name string, copies int) error {
	v, err := p.findVolume(name)
	if err != nil {
		return err
	}
	if copies < 1 {
		return fmt.Errorf("%w: copies: want 1 to %d, not %d", catalog.ErrInvalid, catalog.MaxCopies, copies)
	}
	defer p.manager.chores.Notify()
	return p.manager.edit(v, catalog.Edit{Copies: copies})
}

// Delete removes a volume or a snapshot for good.
func (p *Pool) Delete(name string) error {
	v, snapshot, err := p.Find(name)
	if volume, rest, ok := strings.Cut(name, "@"); ok && err != nil {
		// An owner that has failed may have made the snapshot, and not told the catalog.
		if of, _, absent := p.Find(volume); absent == nil && of.User() == "" && of.Stamped == (catalog.Stamp{}) {
			v, snapshot, err = of, rest, nil
		}
	}
	switch {
	case err != nil:
		return err
	case snapshot == "":
		return p.manager.purge(v)
	case isEmbedded(snapshot):
		return p.deleteEmbedded(v, snapshot)
	}
	return p.withFreeing(v, briefCompaction, func(inner *pool.Pool) error { return inner.Delete(innerName(snapshot)) })
}

// MoveToTrash deletes a volume so that it can be restored, with its snapshots. A snapshot is deleted
// for good.
func (p *Pool) MoveToTrash(name string) error {
	v, _, err := p.Find(name)
	switch {
	case err != nil:
		return err
	case strings.Contains(name, "@"):
		return p.Delete(name)
	}
	return p.manager.edit(v, catalog.Edit{Trash: max(time.Now().Unix(), 1)})
}

// Trash lists the volumes that can be restored, the oldest first.
func (p *Pool) Trash() (all []pool.Trashed) {
	for _, v := range p.manager.State().VolumesOf(p.name) {
		if v.Trashed != 0 && !v.Deleting {
			all = append(all, pool.Trashed{ID: trashID(v), Name: v.Name, Size: v.Size, Used: v.Used, Since: time.Unix(v.Trashed, 0)})
		}
	}
	slices.SortStableFunc(all, func(a, b pool.Trashed) int { return a.Since.Compare(b.Since) })
	return all
}

func trashID(v *catalog.Volume) string { return strconv.FormatUint(uint64(v.ID), 36) }

// Restore takes a volume out of the trash, under a name that is free.
func (p *Pool) Restore(id, name string) error {
	if err := checkPlainName(name); err != nil {
		return err
	}
	for _, v := range p.manager.State().VolumesOf(p.name) {
		if v.Trashed != 0 && trashID(v) == id {
			return p.editAndStamp(v, catalog.Edit{Restore: name})
		}
	}
	return fmt.Errorf("%w in the trash: %s/%s", pool.ErrAbsent, p.name, id)
}

// RenameWithSnapshots gives an unused volume and its snapshots another name. It needs level 0.4.
func (p *Pool) RenameWithSnapshots(name, next string) error {
	v, err := p.findVolume(name)
	if err = cmp.Or(err, checkPlainName(next)); err != nil {
		return err
	}
	return p.editAndStamp(v, catalog.Edit{Rename: next})
}

// editAndStamp applies an edit, and then opens the volume, which copies the change to the headers of its legs. After an
// adoption, opening it also enters its snapshots in the catalog.
func (p *Pool) editAndStamp(v *catalog.Volume, e catalog.Edit) error {
	err := p.manager.edit(v, e)
	if err == nil {
		_ = p.withVolume(v, catalog.Update{}, func(*pool.Pool) error { return nil }) // if this fails, the next owner writes the headers
	}
	return err
}

// checkPlainName refuses what cannot name a volume that a user makes.
func checkPlainName(name string) error {
	if strings.Contains(name, "@") {
		return fmt.Errorf("%w: %q cannot name a volume of a cluster pool: VOLUME@NAME is a snapshot", catalog.ErrInvalid, name)
	}
	return pool.CheckName(name)
}
