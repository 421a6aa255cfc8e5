package clusterpool

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/internal/release"
	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/mirror"
	"ringo/storage/clusterpool/route"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/pool"
)

// legSet is the legs of a volume that this node has open, and their mirror.
type legSet struct {
	manager *Manager
	id      catalog.ID
	name    string // POOL/NAME, for the log
	pool    catalog.Pool
	layout  atomic.Pointer[slab.Layout]
	mirror  *mirror.Mirror
	epoch   atomic.Uint64 // in which this node owns the volume; 0 while it only reads
	// takenOver is the time at which a running VM got the volume without its last owner's consent. It is nil otherwise.
	takenOver atomic.Pointer[time.Time]
	life      context.Context
	end       context.CancelFunc
	stamper   stamper
	findings  findings
	unstored  wait.Signal // fires when the mirror begins to have checksums to store
	// storeBadRanges stores the bad ranges through the owner. It is nil for a reader, which never writes.
	storeBadRanges func() error

	following sync.Mutex // serializes follow, so that slabs never go back to an older state
	// verifying describes the checksums that a reader's mirror uses now. following protects it.
	verifying catalog.Checksums

	mu     sync.Mutex // protects the fields below
	legs   []*leg     // replaced, never modified
	frozen bool
}

func (m *Manager) newLegSet(s *catalog.State, v *catalog.Volume) *legSet {
	p, local := s.Pools[v.Pool], s.IsLocal()
	set := &legSet{manager: m, id: v.ID, name: v.FullName(), pool: *p}
	set.setLayout(v)
	set.life, set.end = context.WithCancel(m.life)
	set.stamper.set = set
	set.mirror = mirror.New(mirror.Config{
		ID: uint64(v.ID), Sector: p.Sector, Region: slab.Size(p.Slab).Region(), Group: slab.Size(p.Slab).Group(),
		BitmapBytes: slab.DataOffset - slab.BitmapOffset,
		Degraded:    set.degraded, RecordsActivity: m.isFinal,
		// A member of 0.4 that takes a volume over would trust what this node has left in the legs' caches.
		WritesThrough: func() bool { return !local && !m.isFinal() },
		Drop: func(l *mirror.Leg, cause error) error {
			return set.drop(set.find(func(x *leg) bool { return &x.mirror == l }), cause)
		},
		Repair: set.damaged, Lost: set.lost, Unstored: set.unstored.Notify, Account: m.env.Account,
		StoreBadRanges: func() error { return set.storeBadRanges() },
		Judge:          pool.NewJudge(v.Extent),
		Absent:         func(l *mirror.Leg) bool { return set.absent(set.find(func(x *leg) bool { return &x.mirror == l })) },
	})
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sets = append(slices.Clip(m.sets), set)
	return set
}

// isFinal reports whether no release before 0.5 can own a volume any more.
func (m *Manager) isFinal() bool { return m.Level() >= release.Level05 }

// degraded reports whether a leg of an owned volume is out, or is not current yet.
func (s *legSet) degraded() bool {
	_, v, err := s.owner()
	return err != nil || v.Count(catalog.Stale) > 0 || len(s.list()) != v.Count(catalog.Current)
}

// close fails all requests. Those in flight may still land, so the volume is not opened again in this
// epoch.
func (s *legSet) close() {
	m := s.manager
	if epoch := s.epoch.Load(); epoch != 0 {
		m.setSpent(s.id, epoch)
	}
	s.end()
	for _, l := range s.list() {
		l.close()
	}
	s.mirror.Refund()
	m.mu.Lock()
	defer m.mu.Unlock()
	m.sets = slices.DeleteFunc(slices.Clone(m.sets), func(o *legSet) bool { return o == s })
}

func (s *legSet) list() []*leg {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.legs
}

func (s *legSet) find(which func(*leg) bool) *leg {
	all := s.list()
	if i := slices.IndexFunc(all, which); i >= 0 {
		return all[i]
	}
	return nil
}

func (s *legSet) byNumber(number uint32) *leg {
	return s.find(func(l *leg) bool { return l.number == number })
}

// add opens a leg. It is not attached to the mirror yet.
func (s *legSet) add(state *catalog.State, g *catalog.Leg) *leg {
	l := newLeg(s, state, g)
	s.mu.Lock()
	defer s.mu.Unlock()
	l.slabs.SetLayout(*s.layout.Load())
	s.legs = append(slices.Clip(s.legs), l)
	if s.frozen {
		l.setFrozen(true)
	}
	if s.life.Err() != nil {
		l.close()
	}
	return l
}

// remove detaches a leg and closes it.
func (s *legSet) remove(l *leg) {
	s.mu.Lock()
	s.mirror.Detach(&l.mirror)
	s.legs = slices.DeleteFunc(slices.Clone(s.legs), func(o *leg) bool { return o == l })
	s.mu.Unlock()
	l.close()
}

// owner returns the latest catalog and the volume in it, for as long as this node owns it.
func (s *legSet) owner() (*catalog.State, *catalog.Volume, error) {
	state := s.manager.State()
	v := state.Volumes[s.id]
	if s.life.Err() != nil || !v.OwnedBy(s.manager.env.Node, s.epoch.Load()) {
		return nil, nil, route.ErrRevoked
	}
	return state, v, nil
}

// absent reports whether a comparison of the legs may go on without l; l is nil if the leg was removed. An owner waits
// until the leg answers or is dropped. A reader cannot drop a leg, so it does not wait.
func (s *legSet) absent(l *leg) bool {
	return l == nil || s.epoch.Load() == 0 && (!l.ready() || s.lostWithOwner(s.manager.State(), l))
}

func (s *legSet) hasOwner() bool {
	v := s.manager.State().Volumes[s.id]
	return v != nil && v.Owner != ""
}

// follow gives the legs the slabs that the catalog has for them.
func (s *legSet) follow() {
	s.following.Lock()
	defer s.following.Unlock()
	s.followState(s.manager.State())
}

func (s *legSet) followState(state *catalog.State) {
	for _, l := range s.list() {
		if g := state.Volumes[s.id].Leg(l.number); g != nil && g.State != catalog.Removed {
			l.follow(state, g)
		}
	}
}

// followAsReader attaches the current legs to which no earlier owner can write, and detaches those
// that are no longer current. It reports whether one of them is reachable.
func (s *legSet) followAsReader() bool {
	s.following.Lock()
	defer s.following.Unlock()
	state := s.manager.State()
	v := state.Volumes[s.id]
	if v == nil {
		return false
	}
	s.followState(state)
	loadBadRanges(s.mirror, v)
	s.setLayout(v)
	if v.Checksums != s.verifying {
		s.verifying = v.Checksums
		s.useChecksums(v)
	}
	for i := range v.Legs {
		if g := &v.Legs[i]; g.State == catalog.Current && s.byNumber(g.Number) == nil && state.Fenced(g) {
			s.mirror.Attach(&s.add(state, g).mirror, true)
		}
	}
	length := v.Length
	for _, l := range s.list() {
		if g := v.Leg(l.number); (g == nil || g.State != catalog.Current) && len(s.list()) > 1 {
			s.remove(l)
		} else {
			length = min(length, l.slabs.Length())
		}
	}
	s.mirror.SetSize(s.layout.Load().Data(length))
	return s.find((*leg).ready) != nil
}

// own opens the current legs for the owner of an epoch. It waits until each is reachable and fenced,
// or is dropped. definition goes into their headers, unless it is empty.
func (s *legSet) own(ctx context.Context, epoch uint64, definition Definition) error {
	for _, l := range s.list() {
		s.remove(l)
	}
	s.epoch.Store(epoch)
	state, v, err := s.owner()
	if err != nil {
		return err
	}
	for i := range v.Legs {
		if v.Legs[i].State == catalog.Current {
			s.add(state, &v.Legs[i])
		}
	}
	s.manager.failures.Notify() // a LUN may have failed already, and the monitor sleeps
	if err := s.manager.await(ctx, s.usable); errors.Is(err, ErrUnavailable) {
		return fmt.Errorf("%w: %s", err, s.whyUnusable())
	} else if err != nil {
		return err
	}
	if _, v, err = s.owner(); err != nil {
		return err
	}
	for _, l := range s.list() {
		if l.in(v) == nil {
			s.remove(l) // no write is answered before the headers say so
		} else {
			s.attach(l, true)
		}
	}
	s.setLayout(v)
	s.mirror.SetSize(s.layout.Load().Data(v.Length))
	s.useChecksums(v)
	loadBadRanges(s.mirror, v)
	if err := s.stamper.begin(definition); err != nil {
		return err
	}
	return s.track(v)
}

// track starts the write-intent bitmap, unless the volume can pass its writes through.
//
// It first flushes what the last owner may have left in the legs' caches. No route of this node keeps those writes, so
// they could vanish after the guest has read them, or after they have got their checksums.
func (s *legSet) track(v *catalog.Volume) error {
	// Releases up to 0.4 hand a volume over without a flush.
	flushed := v.Handed && s.manager.isFinal()
	simple := len(v.Legs) == 1 && v.Checksums.Salt == 0
	switch {
	case simple && len(v.Unreadable) > 0:
		return s.mirror.Track()
	case simple && (flushed || v.Incomplete):
		return nil
	case simple:
		return block.Sync(s.mirror)
	case v.Incomplete:
		return errors.Join(s.mirror.Track(), s.mirror.Prepare(s.mirror.Size()))
	case !flushed:
		if err := s.mirror.FlushLegs(); err != nil {
			return err
		}
	}
	return s.mirror.Load(s.mirror.Size(), v.Unequal)
}

// usable reports whether all current legs are reachable and fenced.
func (s *legSet) usable(*catalog.State) (bool, error) {
	state, v, err := s.owner()
	if err != nil {
		return false, err
	}
	return s.find(func(l *leg) bool { return l.in(v) != nil && (!l.ready() || !state.Fenced(l.in(v))) }) == nil, nil
}

func (s *legSet) whyUnusable() string {
	state := s.manager.State()
	for _, l := range s.list() {
		if err := l.unreachable(state); err != nil && l.in(state.Volumes[s.id]) != nil {
			return fmt.Sprintf("its current copy is on %s, and there is %v", l.domain, err)
		}
	}
	return "its LUNs have no route yet, or its last owner is not fenced yet"
}

// closeIfUnreachable fails whatever waits for the legs, if none is reachable.
func (s *legSet) closeIfUnreachable() {
	if s.find((*leg).ready) == nil {
		s.close()
	}
}

// attach lets a leg take the writes, and a current one the reads too, unless it was dropped meanwhile.
func (s *legSet) attach(l *leg, current bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if slices.Contains(s.legs, l) {
		s.mirror.Attach(&l.mirror, current)
		l.spare.Store(!current)
	}
}

// setFrozen holds all writes, or lets them go on.
func (s *legSet) setFrozen(frozen bool) {
	s.mu.Lock()
	s.frozen = frozen
	s.mu.Unlock()
	for _, l := range s.list() {
		l.setFrozen(frozen)
	}
}

// settled reports whether no write to the LUNs of its legs is in doubt.
func (s *legSet) settled() bool {
	return s.find(func(l *leg) bool {
		return slices.ContainsFunc(*l.luns.Load(), func(x legLUN) bool { return !x.router.Status().Settled })
	}) == nil
}

// settleWrites returns when no write of a leg that is not dropped is in doubt.
func (s *legSet) settleWrites(ctx context.Context) error {
	_, v, err := s.owner()
	for _, l := range s.list() {
		for _, x := range *l.luns.Load() {
			if err == nil && l.in(v) != nil {
				err = x.port.Settle(ctx)
			}
		}
	}
	return err
}

func (s *legSet) isFrozen() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.frozen
}
