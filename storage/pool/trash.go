package pool

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"
)

// The trash holds deleted volumes, and volumes as they were before a shrink, until they are
// restored, expire, or the pool needs their space. In the journal they are volumes with flagTrash,
// whose names hold the old name and the time. In memory they are apart from the others and under
// metadata.mu alone, since a guest's write may have to evict them.

// Retention is how long the trash keeps a volume.
const Retention = 24 * time.Hour

// The name of a volume in the trash is NAME@del+TIME or NAME@cut+TIME, with Unix time in base 36.
const (
	markDeleted = "@del+"
	markShrunk  = "@cut+"
)

// Trashed is a volume that can be restored.
type Trashed struct {
	ID     string // for Restore
	Name   string // its old name, truncated if long
	Size   uint64
	Used   uint64
	Since  time.Time
	Shrunk bool // it is the volume as it was before a shrink
}

func (m *metadata) trashed(v *volume) Trashed {
	name, rest, _ := strings.Cut(v.name, "@")
	_, stamp, _ := strings.Cut(rest, "+")
	seconds, _ := strconv.ParseInt(stamp, 36, 64) // without one it has expired
	return Trashed{v.name, name, v.size, uint64(v.used-v.zeroes) * m.extent, time.Unix(seconds, 0), strings.Contains(v.name, markShrunk)}
}

// Trash lists the volumes that can be restored, the oldest first.
func (p *Pool) Trash() []Trashed {
	p.expire()
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	var list []Trashed
	for _, v := range p.meta.state.trash {
		list = append(list, p.meta.trashed(v))
	}
	return list
}

// MoveToTrash deletes a volume so that it can be restored. A snapshot is deleted for good.
func (p *Pool) MoveToTrash(name string) error {
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	v, err := p.meta.findUnused("delete", name)
	if err != nil {
		return err
	}
	p.expire()
	if v.flags&flagSnapshot != 0 {
		p.meta.record(nil, func(*pendingChanges) { p.meta.remove(v) })
		p.meta.pruneEpochs()
		p.admission.limitPartials()
		return p.commits.commit()
	}
	p.meta.keepLeaves(v, -1)
	p.meta.record(v, func(*pendingChanges) {
		p.meta.state.rename(v, p.meta.trashName(name, markDeleted))
		v.flags = flagTrash
		p.meta.recordVolume(v)
		p.meta.state.toTrash(v)
	})
	return p.commits.commit()
}

// keepLeaves makes a volume without a writer a keeper of its leaves, or ends that. The caller holds
// Pool.admin or has exclusive use of the pool.
func (m *metadata) keepLeaves(v *volume, delta int32) {
	for _, l := range v.leafList() {
		if l != nil {
			m.locked(func() { m.state.keepLeaf(l, delta) })
		}
	}
}

// trashCopy puts a copy of a volume into the trash before it shrinks, if the journal has room
// for that, if need be in packed records. They share their extents. The caller holds
// Pool.admin.
func (p *Pool) trashCopy(d *Disk) error {
	v := d.volume
	p.expire()
	if p.CheckRoom(1) != nil {
		return nil
	}
	s, err := p.capture(v.name, false)
	if err != nil {
		return err
	}
	c := Capture{pool: p, volumes: []*volume{s}}
	defer c.Drop()
	if !p.admission.admits(1, s.packedRuns()) {
		return nil
	}
	if err := p.prepareSharing(1); err != nil {
		return err
	}
	c.volumes = nil
	p.meta.keepLeaves(s, -1)
	p.meta.record(nil, func(*pendingChanges) {
		p.meta.addCopy(s, p.meta.trashName(v.name, markShrunk), flagTrash)
		p.meta.state.toTrash(s)
	})
	return nil
}

// Restore takes a volume out of the trash, under a name that is free.
func (p *Pool) Restore(id, name string) error {
	if err := p.writable(); err != nil {
		return err
	}
	p.admin.Lock()
	defer p.admin.Unlock()
	if err := p.meta.checkNameFree(name); err != nil {
		return fmt.Errorf("restore volume: %w", err)
	}
	p.expire()
	absent := fmt.Errorf("restore volume %q: %w", id, ErrAbsent)
	p.meta.mu.Lock()
	v := p.meta.state.inTrash(id)
	p.meta.mu.Unlock()
	if v == nil {
		return absent
	}
	if !p.admission.admitsRepeats(p.admission.countRepeats(nil, v), 0, v) {
		return fragmented("restore")
	}
	var err error
	p.meta.record(v, func(*pendingChanges) {
		if p.meta.state.inTrash(id) != v { // a write has needed its space
			err = absent
			return
		}
		p.meta.state.fromTrash(v)
		v.name, v.flags, v.trashed = name, 0, false
		p.meta.state.enter(v)
		p.meta.recordVolume(v)
	})
	if err != nil {
		return err
	}
	p.meta.keepLeaves(v, 1)
	return p.commits.commit()
}

// trashName returns an unused name, with a later time than others of that volume. The caller holds
// Pool.admin and metadata.mu.
func (m *metadata) trashName(name, mark string) string {
	name = strings.NewReplacer("@", "-", "+", "-").Replace(name)
	for at := max(time.Now().Unix(), 0); ; at++ {
		stamp := strconv.FormatInt(at, 36)
		short := name[:min(len(name), maxName-len(mark)-len(stamp))]
		taken := func(mark string) bool {
			return m.state.byName(short+mark+stamp) != nil || m.state.inTrash(short+mark+stamp) != nil
		}
		if !taken(markDeleted) && !taken(markShrunk) {
			return short + mark + stamp
		}
	}
}

// gatherTrash takes the trash out of the volumes that the journal has given.
func (m *metadata) gatherTrash() {
	list := slices.DeleteFunc(m.state.sorted(), func(v *volume) bool { return v.flags&flagTrash == 0 })
	slices.SortStableFunc(list, func(a, b *volume) int { return m.trashed(a).Since.Compare(m.trashed(b).Since) })
	for _, v := range list {
		m.keepLeaves(v, -1)
		m.state.toTrash(v)
	}
}

// expire evicts the volumes that are past Retention. Nothing depends on that, since the trash is
// evicted on demand anyway, so it is done whenever the trash is used.
func (p *Pool) expire() {
	if p.elastic != nil && p.elastic.flow.mode.Load() != running {
		return
	}
	p.meta.mu.Lock()
	before := p.meta.evictions
	for _, v := range slices.Clone(p.meta.state.trash) {
		if time.Since(p.meta.trashed(v).Since) >= Retention {
			p.meta.evict(v)
		}
	}
	expired := p.meta.evictions != before
	p.meta.mu.Unlock()
	if expired {
		_ = p.commits.commit() // if it fails, the next one does it
	}
}

// evictOldest makes room, and reports whether the trash had anything but spare. The caller holds
// metadata.mu.
func (m *metadata) evictOldest(spare *volume) bool {
	i := slices.IndexFunc(m.state.trash, func(v *volume) bool { return v != spare })
	if i >= 0 {
		m.evict(m.state.trash[i])
	}
	return i >= 0
}

// evict deletes a volume of the trash for good, with the next commit. The caller holds metadata.mu.
func (m *metadata) evict(v *volume) {
	m.changed.Store(true)
	m.evictions++
	m.state.fromTrash(v)
	m.pending.deleted(v.id)
	m.state.forget(v, &m.pendingFree)
}

func (s *state) inTrash(name string) *volume {
	if i := slices.IndexFunc(s.trash, func(v *volume) bool { return v.name == name }); i >= 0 {
		return s.trash[i]
	}
	return nil
}

// toTrash moves a volume to the trash, after keepLeaves.
func (s *state) toTrash(v *volume) {
	s.leave(v)
	s.untrack(v)
	s.trash = append(s.trash, v)
	v.trashed = true
}

// fromTrash takes a volume out of the trash. It keeps its extents.
func (s *state) fromTrash(v *volume) {
	s.trash = slices.DeleteFunc(s.trash, func(x *volume) bool { return x == v })
}

// trashRuns is how many runs the trash has in packed records.
func (s *state) trashRuns() (n int) {
	for _, v := range s.trash {
		n += v.packedRuns()
	}
	return n
}
