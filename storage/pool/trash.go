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
// Pool.mu alone, since a guest's write may have to evict them.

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

func (p *Pool) trashed(v *volume) Trashed {
	name, rest, _ := strings.Cut(v.name, "@")
	_, stamp, _ := strings.Cut(rest, "+")
	seconds, _ := strconv.ParseInt(stamp, 36, 64) // without one it has expired
	return Trashed{v.name, name, v.size, uint64(v.used-v.zeroes) * p.extent, time.Unix(seconds, 0), strings.Contains(v.name, markShrunk)}
}

// Trash lists the volumes that can be restored, the oldest first.
func (p *Pool) Trash() []Trashed {
	p.expire()
	p.mu.Lock()
	defer p.mu.Unlock()
	var list []Trashed
	for _, v := range p.state.trash {
		list = append(list, p.trashed(v))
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
	v, err := p.findUnused("delete", name)
	if err != nil {
		return err
	}
	p.expire()
	if v.flags&flagSnapshot != 0 {
		p.record(nil, func(*pendingChanges) { p.remove(v) })
		return p.commit()
	}
	p.keepLeaves(v, -1)
	p.record(v, func(*pendingChanges) {
		v.name, v.flags = p.trashName(name, markDeleted), flagTrash
		p.recordVolume(v)
		p.state.toTrash(v)
	})
	return p.commit()
}

// keepLeaves makes a volume without a writer a keeper of its leaves, or ends that. The caller holds
// p.admin or has exclusive use of the pool.
func (p *Pool) keepLeaves(v *volume, delta int32) {
	for _, l := range v.leafList() {
		if l != nil {
			p.locked(func() { p.state.keepLeaf(l, delta) })
		}
	}
}

// trashCopy puts a copy of a volume into the trash before it shrinks, if the journal has room
// for that, if need be in packed records. They share their extents. The caller holds
// p.admin.
func (p *Pool) trashCopy(d *Disk) error {
	v := d.volume
	p.expire()
	if len(p.state.volumes) == maxVolumes {
		return nil
	}
	s, err := p.capture(v.name)
	if err != nil {
		return err
	}
	c := Capture{pool: p, volumes: []*volume{s}}
	defer c.Drop()
	if !p.admits(1, s.packedRuns()) {
		return nil
	}
	if err := p.upgrade(); err != nil {
		return err
	}
	c.volumes = nil
	p.keepLeaves(s, -1)
	p.record(nil, func(*pendingChanges) {
		p.addCopy(s, p.trashName(v.name, markShrunk), flagTrash)
		p.state.toTrash(s)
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
	if err := p.checkNameFree(name); err != nil {
		return fmt.Errorf("restore volume: %w", err)
	}
	p.expire()
	absent := fmt.Errorf("restore volume %q: %w", id, ErrAbsent)
	p.mu.Lock()
	v := p.state.inTrash(id)
	p.mu.Unlock()
	if v == nil {
		return absent
	}
	if !p.admitsRepeats(p.countRepeats(nil, v), 0, v) {
		return fragmented("restore")
	}
	var err error
	p.record(v, func(*pendingChanges) {
		if p.state.inTrash(id) != v { // a write has needed its space
			err = absent
			return
		}
		p.state.fromTrash(v)
		v.name, v.flags, v.trashed = name, 0, false
		p.state.volumes[v.id] = v
		p.recordVolume(v)
	})
	if err != nil {
		return err
	}
	p.keepLeaves(v, 1)
	return p.commit()
}

// trashName returns an unused name, with a later time than others of that volume. The caller holds
// p.admin and p.mu.
func (p *Pool) trashName(name, mark string) string {
	name = strings.NewReplacer("@", "-", "+", "-").Replace(name)
	for at := max(time.Now().Unix(), 0); ; at++ {
		stamp := strconv.FormatInt(at, 36)
		short := name[:min(len(name), maxName-len(mark)-len(stamp))]
		taken := func(mark string) bool {
			return p.state.byName(short+mark+stamp) != nil || p.state.inTrash(short+mark+stamp) != nil
		}
		if !taken(markDeleted) && !taken(markShrunk) {
			return short + mark + stamp
		}
	}
}

// gatherTrash takes the trash out of the volumes that the journal has given.
func (p *Pool) gatherTrash() {
	list := slices.DeleteFunc(p.state.sorted(), func(v *volume) bool { return v.flags&flagTrash == 0 })
	slices.SortStableFunc(list, func(a, b *volume) int { return p.trashed(a).Since.Compare(p.trashed(b).Since) })
	for _, v := range list {
		p.keepLeaves(v, -1)
		p.state.toTrash(v)
	}
}

// expire evicts the volumes that are past Retention. Nothing depends on that, since the trash is
// evicted on demand anyway, so it is done whenever the trash is used.
func (p *Pool) expire() {
	if p.elastic != nil && p.elastic.flow.mode.Load() != running {
		return
	}
	p.mu.Lock()
	before := p.evictions
	for _, v := range slices.Clone(p.state.trash) {
		if time.Since(p.trashed(v).Since) >= Retention {
			p.evict(v)
		}
	}
	expired := p.evictions != before
	p.mu.Unlock()
	if expired {
		_ = p.commit() // if it fails, the next one does it
	}
}

// evictOldest makes room, and tells whether the trash had anything but spare. The caller holds
// p.mu.
func (p *Pool) evictOldest(spare *volume) bool {
	i := slices.IndexFunc(p.state.trash, func(v *volume) bool { return v != spare })
	if i >= 0 {
		p.evict(p.state.trash[i])
	}
	return i >= 0
}

// evict deletes a volume of the trash for good, with the next commit. The caller holds p.mu.
func (p *Pool) evict(v *volume) {
	p.changed.Store(true)
	p.evictions++
	p.state.fromTrash(v)
	p.pending.deleted(v.id)
	p.state.forget(v, &p.pendingFree)
}

func (s *state) inTrash(name string) *volume {
	if i := slices.IndexFunc(s.trash, func(v *volume) bool { return v.name == name }); i >= 0 {
		return s.trash[i]
	}
	return nil
}

// toTrash moves a volume to the trash, after keepLeaves.
func (s *state) toTrash(v *volume) {
	delete(s.volumes, v.id)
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
