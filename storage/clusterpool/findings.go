package clusterpool

import (
	"cmp"
	"errors"
	"sync"
	"time"

	"ringo/internal/release"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/mirror"
)

// logInterval is the least time between two warnings about the bad blocks of one leg.
const logInterval = 10 * time.Second

// findings collects the damage that reads and scrubs have found in an open volume, until it is reported.
type findings struct {
	// ignored is set before the first read of a peek, for which a writer's changes look like damage.
	ignored bool

	mu     sync.Mutex
	damage *catalog.Damage      // nil if there is none
	logged map[uint32]time.Time // the last warning, by leg number; key 0 is for blocks that no leg has
}

// mayLog limits the rate of warnings, since a guest can read a bad block without end.
func (f *findings) mayLog(leg uint32) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	if time.Since(f.logged[leg]) < logInterval {
		return false
	}
	if f.logged == nil {
		f.logged = map[uint32]time.Time{}
	}
	f.logged[leg] = time.Now()
	return true
}

// noteDamage calls add to extend the next report to the catalog. Below level 0.4 the catalog takes no reports, and
// damage is only logged.
func (s *legSet) noteDamage(add func(*catalog.Volume, *catalog.Damage)) {
	f, v := &s.findings, s.manager.State().Volumes[s.id]
	if v == nil || s.manager.Level() < release.Level04 {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.damage == nil {
		f.damage = &catalog.Damage{Volume: s.id, Epoch: cmp.Or(s.epoch.Load(), v.Epoch), LUNs: map[catalog.ID]catalog.Errors{}}
	}
	add(v, f.damage)
}

// damaged implements mirror.Config.Repair. It logs the damage, and counts it against the LUN. Only an owner repairs.
func (s *legSet) damaged(of *mirror.Leg, cause error) (repair bool) {
	l, owner := s.find(func(x *leg) bool { return &x.mirror == of }), s.epoch.Load() != 0
	metadata := errors.Is(cause, mirror.ErrDamaged)
	// An owner's write reaches the legs one after the other, so a reader may see metadata differ without any damage.
	if l == nil || s.findings.ignored || !owner && s.hasOwner() && metadata {
		return false
	}
	if s.findings.mayLog(l.number) {
		s.manager.env.Warnf("volume %s: its copy on %s has a bad block: %v", s.name, l.domain, cause)
	}
	s.noteDamage(func(v *catalog.Volume, report *catalog.Damage) {
		// After a crash the legs' metadata differs without any damage.
		if d, ok := errors.AsType[*mirror.DamageError](cause); ok && !(metadata && v.Unequal) {
			lun := l.slabs.LUNAt(d.Offset)
			report.LUNs[lun] = report.LUNs[lun].Add(catalog.Errors{Checksum: d.Wrong, Read: d.Unreadable, Last: time.Now().Unix()})
			report.Unrepaired = !owner
		}
	})
	return owner
}

// lost implements mirror.Config.Lost.
func (s *legSet) lost(cause error) {
	if s.findings.ignored {
		return
	}
	if s.findings.mayLog(0) {
		s.manager.env.Warnf("volume %s: a block has no sound copy, so reads of it fail: %v", s.name, cause)
	}
	s.noteDamage(func(_ *catalog.Volume, report *catalog.Damage) { report.Lost = true })
}

// reportDamage sends the findings to the catalog. A failure is not retried: the node's log has the warnings, and the
// next scrub finds whatever is still damaged.
func (s *legSet) reportDamage() {
	f := &s.findings
	f.mu.Lock()
	d := f.damage
	f.damage = nil
	f.mu.Unlock()
	if d != nil && (d.Lost || len(d.LUNs) > 0) {
		_ = s.manager.propose(s.manager.life, &catalog.Change{Damage: d})
	}
}

// reportDamage sends the findings of all open volumes to the catalog.
func (m *Manager) reportDamage() {
	m.mu.Lock()
	sets := m.sets
	m.mu.Unlock()
	for _, s := range sets {
		s.reportDamage()
	}
}
