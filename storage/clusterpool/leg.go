package clusterpool

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/mirror"
	"ringo/storage/clusterpool/route"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/ram"
)

// leg is one copy of a volume, open on this node. For an owner it works until its fence changes.
type leg struct {
	set    *legSet
	number uint32
	fence  uint64
	domain string
	slabs  *slab.Leg
	mirror mirror.Leg
	opened time.Time
	luns   atomic.Pointer[[]legLUN]
	// spare says that it takes no reads: it is being resynced or freed. The catalog may call it current
	// a moment before that ends.
	spare atomic.Bool

	mu     sync.Mutex // protects the fields below, and serializes the changes of luns
	failed error      // why a write to it has failed
	frozen bool
	closed bool
}

// legLUN is a leg's access to one LUN.
type legLUN struct {
	id     catalog.ID
	router *route.Router
	port   *route.Port
	far    bool // in another site
}

func newLeg(set *legSet, s *catalog.State, g *catalog.Leg) *leg {
	l := &leg{set: set, number: g.Number, fence: g.Fence, domain: g.Domain, slabs: slab.NewLeg(&set.pool, set.id, g.Number), opened: time.Now()}
	l.luns.Store(&[]legLUN{})
	l.spare.Store(g.State != catalog.Current)
	l.mirror = mirror.Leg{ID: g.Number, Data: l.slabs.Data(), Sums: l.slabs.Sums(), Bitmap: l.slabs.From(slab.BitmapOffset), Distance: l.distance, Slow: l.slow}
	l.follow(s, g)
	return l
}

// follow takes the leg's slabs from the catalog.
func (l *leg) follow(s *catalog.State, g *catalog.Leg) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.slabs.SetRuns(g.Runs, func(id catalog.ID) block.Disk { return l.port(s, id) })
	left := func(x legLUN) bool { return !g.On(x.id) } // the leg has returned its slabs on this LUN
	if luns := *l.luns.Load(); slices.ContainsFunc(luns, left) {
		l.luns.Store(new(slices.DeleteFunc(slices.Clone(luns), left)))
	}
}

// port returns the leg's port to a LUN, and opens it the first time. The caller holds mu.
func (l *leg) port(s *catalog.State, id catalog.ID) block.Disk {
	luns, m := *l.luns.Load(), l.set.manager
	if i := slices.IndexFunc(luns, func(x legLUN) bool { return x.id == id }); i >= 0 {
		return luns[i].port
	}
	r := m.routes.Router(id)
	if r == nil || l.closed {
		return noLUN
	}
	x := legLUN{id, r, r.Open(l.allowed()), s.LUNs[id].Site != m.env.Site}
	if l.frozen {
		x.port.Freeze()
	}
	l.luns.Store(new(append(slices.Clip(luns), x)))
	return x.port
}

// noLUN stands for a LUN that has left its pool. All requests to it fail.
var noLUN = ram.NewBytes(nil, true)

// allowed says for how long the leg's requests may be sent, and repeated. A reader's always may: the
// slabs of a volume with readers are not freed, and one that was revoked is closed.
func (l *leg) allowed() func(*catalog.State) bool {
	id, node, epoch := l.set.id, l.set.manager.env.Node, l.set.epoch.Load()
	return func(s *catalog.State) bool {
		v := s.Volumes[id]
		return epoch == 0 || v.OwnedBy(node, epoch) && l.in(v) != nil
	}
}

// in returns the leg as a volume has it; nil if it was dropped since it was opened.
func (l *leg) in(v *catalog.Volume) *catalog.Leg {
	if g := v.Leg(l.number); g != nil && g.Fence == l.fence {
		return g
	}
	return nil
}

// distance ranks the leg for reads.
func (l *leg) distance() (worst int) {
	const redirected, otherSite, slow, unready = 1, 2, 4, 8
	for _, x := range *l.luns.Load() {
		d := 0
		if ready, viaPeer := x.router.Ready(); !ready {
			d = unready
		} else if viaPeer {
			d = redirected
		}
		if x.router.Slow() {
			d += slow
		}
		if x.far {
			d += otherSite
		}
		worst = max(worst, d)
	}
	return worst
}

func (l *leg) slow() bool {
	return slices.ContainsFunc(*l.luns.Load(), func(x legLUN) bool { return x.router.Slow() })
}

// spansLUNs reports whether the leg lies on several LUNs. Only then can it leave a LUN by returning slabs.
func (l *leg) spansLUNs() bool { return len(*l.luns.Load()) > 1 }

// failedByHand reports whether a LUN of the leg is catalog.Failed.
func (l *leg) failedByHand(s *catalog.State) bool {
	g := s.Volumes[l.set.id].Leg(l.number)
	return g != nil && s.OnLUN(g, catalog.Failed)
}

// ready reports whether its requests are sent.
func (l *leg) ready() bool {
	return !slices.ContainsFunc(*l.luns.Load(), func(x legLUN) bool {
		s := x.router.Status()
		return !s.Ready || s.Failed
	})
}

var errSilent = errors.New("it does not answer")

// unreachable says why a LUN of the leg counts as failed; nil if none does.
func (l *leg) unreachable(s *catalog.State) error {
	for _, x := range *l.luns.Load() {
		if r := x.router.Status(); r.Failed && s.LUNs[x.id] != nil {
			return fmt.Errorf("no route to %s: %w", s.LUNs[x.id], cmp.Or(r.Why, errSilent))
		}
	}
	return nil
}

func (l *leg) failure() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.failed
}

func (l *leg) setFailure(err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.failed = err
}

// setFrozen holds the leg's writes, or lets them go on.
func (l *leg) setFrozen(frozen bool) {
	l.mu.Lock()
	l.frozen = frozen
	l.mu.Unlock()
	for _, x := range *l.luns.Load() {
		if frozen {
			x.port.Freeze()
		} else {
			x.port.Thaw()
		}
	}
}

// close fails the leg's held requests, and all later ones.
func (l *leg) close() {
	l.mu.Lock()
	l.closed = true
	l.mu.Unlock()
	for _, x := range *l.luns.Load() {
		_ = x.port.Close() // it never fails
	}
}
