package clusterpool

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/layer"
	"ringo/storage/pool"
)

const (
	// A volume that grows keeps a reserve of slabs: the most of leastReserve, an eighth of what it has,
	// and what it has taken in growthWindow, which is two leases. It asks for more at half of that.
	leastReserve = 4
	growthWindow = 6 * time.Second
	// fullWait is how long a write in a full pool waits for the trash and for other volumes' reserves.
	fullWait = 3 * time.Second
	// grantPause is the time between two requests for slabs meanwhile.
	grantPause = fullWait / 10
	// grantTimeout is how long it waits for the cluster.
	grantTimeout = 2 * time.Minute
)

// space takes and returns the slabs of an owned volume. Its private pool sees only those that it has
// asked for, so the reserve beyond them can go back at any time.
type space struct {
	*owned
	due chan struct{} // signals that the pool has grown
	// floor is the volume's length when it was opened, if it had a salvageable leg then.
	floor uint32
	full  bool // a domain of its legs was at the last review
	// importing says that the volume is filled from outside, and leaves pool.ImportReserve of each domain free.
	importing atomic.Bool

	mu       sync.Mutex // protects the fields below, and the size of the mirror
	labelled uint32     // slabs that are certain to be the volume's, and have their labels
	recent   []time.Time
	hidden   uint32 // slabs that the mirror had before hide, while it may still use them
	refused  refusal

	denied deniedGrant // under updating
}

// deniedGrant is the last grant for which there was no space.
type deniedGrant struct {
	least uint32
	state *catalog.State // as it was before the proposal
	err   error
}

// refusal is a growth that has failed.
type refusal struct {
	size  uint64
	at    time.Time
	state *catalog.State
	err   error
}

func (p *space) labels() uint32 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.labelled
}

// begin hides the reserve that the last owner has left.
func (p *space) begin(needs uint64) error {
	used := p.legs.layout.Load().Slabs(needs)
	if err := p.label(used); err != nil {
		return err
	}
	p.legs.mirror.SetSize(p.legs.layout.Load().Data(used))
	return nil
}

// used implements pool.Elastic.Used.
func (p *space) used(uint64) {
	select {
	case p.due <- struct{}{}:
	default:
	}
}

// reveal grows the mirror to at least size bytes, if the volume has enough labelled slabs. It returns how many slabs
// that takes.
func (p *space) reveal(size uint64) (slabs uint32, ok bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	layout := p.legs.layout.Load()
	if slabs = layout.Slabs(size); slabs > p.labelled {
		return slabs, false
	}
	for n := p.visible(); n < slabs; n++ {
		p.recent = append(p.recent, time.Now())
	}
	p.legs.mirror.SetSize(max(p.legs.mirror.Size(), layout.Data(slabs)))
	return slabs, true
}

// hide shrinks the mirror to the slabs that hold so many bytes. The others become a part of the reserve by
// endHiding.
func (p *space) hide(needs uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	layout := p.legs.layout.Load()
	p.hidden = p.visible()
	p.legs.mirror.SetSize(min(p.legs.mirror.Size(), layout.Data(layout.Slabs(needs))))
	p.recent = nil
}

// endHiding waits for the scrubs and stores that have begun before hide.
func (p *space) endHiding() {
	p.legs.mirror.AwaitBeyond(p.legs.mirror.Size())
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hidden = 0
}

func (p *space) visible() uint32 { return p.legs.layout.Load().Slabs(p.legs.mirror.Size()) }

// grow implements pool.Elastic.Grow.
//
// Writes to one extent ask one after the other. They share a fresh refusal, or each would wait for fullWait in turn, and
// a snapshot for all of them.
func (p *space) grow(size uint64) error {
	p.mu.Lock()
	last := p.refused
	p.mu.Unlock()
	if size >= last.size && last.state == p.manager.State() && time.Since(last.at) < grantPause {
		return last.err
	}
	err := p.awaitSlabs(size)
	if errors.Is(err, block.ErrNoSpace) {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.refused = refusal{size, time.Now(), p.manager.State(), err}
	}
	return err
}

// awaitSlabs takes the slabs for a size, and reveals them.
func (p *space) awaitSlabs(size uint64) error {
	for began := time.Now(); ; {
		slabs, ok := p.reveal(size)
		if ok {
			return nil
		}
		err := p.take(slabs, slabs+p.reserve())
		if err == nil {
			continue
		}
		limit := grantTimeout
		if errors.Is(err, catalog.ErrNoSpace) {
			limit = fullWait
			if p.evictTrash(slabs) {
				began = time.Now()
			}
		} else if !errors.Is(err, ErrUnavailable) {
			return err
		}
		if time.Since(began) >= limit || !wait.Sleep(p.legs.life, grantPause) {
			if p.importing.Load() && errors.Is(err, catalog.ErrNoSpace) {
				return pool.ErrReserve
			}
			return fmt.Errorf("%w: %v", block.ErrNoSpace, err)
		}
	}
}

// evictTrash makes room in a domain in which a current leg cannot get so long.
func (p *space) evictTrash(slabs uint32) bool {
	s, v, err := p.legs.owner()
	if err != nil {
		return false
	}
	full := map[string]bool{}
	for _, g := range v.Legs {
		if g.State == catalog.Current && g.Length()+p.freeIn(s, v, g.Domain) < slabs {
			full[g.Domain] = true
		}
	}
	return p.manager.evictTrash(v.Pool, func(domain string) bool { return full[domain] || s.IsLocal() })
}

// freeIn returns how many slabs of a domain the volume may take.
func (p *space) freeIn(s *catalog.State, v *catalog.Volume, domain string) uint32 {
	free := s.Room(v, domain)
	if !p.importing.Load() {
		return free
	}
	for _, d := range s.Domains(v.Pool) {
		slab := p.legs.pool.Slab
		if d.Name == domain {
			free -= min(free, uint32(pool.ImportReserve(uint64(d.Slabs)*slab)/slab))
		}
	}
	return free
}

// limitImport lowers what an import asks for. It takes only a part of what is left ahead of its need,
// since other nodes may import at the same moment.
func (p *space) limitImport(least, most uint32) (uint32, error) {
	s, v, err := p.legs.owner()
	if err != nil {
		return 0, err
	}
	for _, g := range v.Legs {
		free := p.freeIn(s, v, g.Domain)
		if g.State == catalog.Current {
			if g.Length()+free < least {
				return 0, catalog.ErrNoSpace
			}
			most = min(most, g.Length()+free/4)
		}
	}
	return max(least, most), nil
}

// reserve is how many slabs the volume should have ahead of its pool. In a pool that is short of
// space, it is none.
func (p *space) reserve() uint32 {
	s, v, err := p.legs.owner()
	if err != nil || short(s, v) {
		return 0
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for len(p.recent) > 0 && time.Since(p.recent[0]) > growthWindow {
		p.recent = p.recent[1:]
	}
	return max(leastReserve, p.visible()/8, uint32(len(p.recent)))
}

// limitReserve lowers a length to which the volume would like to grow. A reserve must not make a domain short of space:
// others would empty the trash for slabs that nobody needs. Other volumes may ask at the same moment, so it takes only
// a part of the spare slabs.
func (p *space) limitReserve(length uint32) uint32 {
	s, v, err := p.legs.owner()
	if err != nil {
		return length
	}
	return min(length, v.Length+spare(s, v)/4)
}

// spare counts the slabs that a volume can take before a domain of its current legs is short of space.
func spare(s *catalog.State, v *catalog.Volume) uint32 {
	least := uint32(math.MaxUint32)
	for _, d := range s.Domains(v.Pool) {
		for _, g := range v.Legs {
			if g.Domain == d.Name && g.State == catalog.Current {
				least = min(least, spareIn(d))
			}
		}
	}
	return least
}

// spareIn counts the free slabs of a domain beyond a sixteenth of all its slabs.
func spareIn(d catalog.Domain) uint32 { return d.Free - min(d.Free, d.Slabs/16) }

func short(s *catalog.State, v *catalog.Volume) bool { return spare(s, v) == 0 }

func isShortDomain(d catalog.Domain) bool { return spareIn(d) == 0 }

// refill asks for slabs when half of the reserve is used.
func (p *space) refill() {
	visible, reserve := p.visible(), p.reserve()
	if p.labels() < visible+reserve/2 {
		_ = p.take(0, visible+reserve) // grow asks again
	}
}

// take lengthens the legs. The grant also voids a return of slabs that is still in flight.
func (p *space) take(least, most uint32) (err error) {
	p.updating.Lock()
	defer p.updating.Unlock()
	most = max(least, p.limitReserve(most))
	if p.importing.Load() {
		if most, err = p.limitImport(least, most); err != nil {
			return err
		}
	}
	if have := p.labels(); have >= least && (least != 0 || have >= most) {
		return nil
	}
	if err := p.askForGrant(least, most); err != nil {
		return err
	}
	_, v, err := p.legs.owner()
	if err != nil {
		return err
	}
	return p.label(v.Length)
}

// askForGrant proposes a grant, unless the same catalog has had no space for it. Many volumes that wait in a full pool
// would otherwise keep the cluster's leader busy. The caller holds updating.
func (p *space) askForGrant(least, most uint32) error {
	s := p.manager.State()
	if d := p.denied; d.state == s && least >= d.least {
		return d.err
	}
	err := p.update(catalog.Update{Grant: &catalog.Grant{Least: least, Most: most}})
	if errors.Is(err, catalog.ErrNoSpace) {
		p.denied = deniedGrant{least, s, err}
	}
	return err
}

// label labels the slabs up to a length, on all open legs that stay. The caller holds updating, or is opening
// the volume.
func (p *space) label(length uint32) error {
	from := p.labels()
	if length <= from {
		return nil
	}
	p.legs.follow()
	s, v, err := p.legs.owner()
	if err == nil {
		err = p.followLayout(v)
	}
	if err != nil {
		return err
	}
	legs := p.legs.list()
	legs = slices.DeleteFunc(slices.Clone(legs), func(l *leg) bool { return l.in(v) != nil && l.in(v).State == catalog.Removed })
	errs := layer.Parallel(len(legs), func(i int) error { return legs[i].slabs.Label(from, length, p.legs.pool.Era, s.Clock) })
	for i, err := range errs {
		if err != nil {
			if err := p.legs.drop(legs[i], err); err != nil {
				return err
			}
		}
	}
	if from > 0 { // the first bitmap is written when the legs are opened
		if err := p.legs.mirror.Prepare(p.legs.layout.Load().Data(length)); err != nil {
			return err
		}
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.labelled = length
	return nil
}

// giveBack returns the reserve if the pool is short of space. If that stays full, the slabs that only the
// map of a stale leg names go too: guests' writes come before an old copy.
func (p *space) giveBack(ctx context.Context) {
	p.updating.Lock()
	defer p.updating.Unlock()
	s, v, err := p.legs.owner()
	wasFull := p.full
	p.full = err == nil && slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool { return s.FreeIn(v.Pool, g.Domain) == 0 })
	if err != nil || v.Length <= p.visible() || !short(s, v) || !p.legs.settled() || ctx.Err() != nil {
		return
	}
	if slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool { return g.State != catalog.Removed && !s.Fenced(&g) }) {
		return // the catalog would refuse it, each second for as long as a LUN is away
	}
	for _, g := range v.Legs {
		if wasFull && p.full && g.Salvageable() && p.floor > p.visible() && p.update(catalog.Update{Resync: &catalog.Resync{Leg: g.Number}}) == nil {
			p.manager.env.Warnf("volume %s: its stale copy on %s cannot be salvaged any more, since the pool is full", p.legs.name, g.Domain)
		}
	}
	_ = p.shorten(v) // the next review tries again
}

// giveBackReserve returns all slabs that the private pool does not see.
func (p *space) giveBackReserve() error {
	p.updating.Lock()
	defer p.updating.Unlock()
	_, v, err := p.legs.owner()
	if err != nil || !p.legs.settled() {
		return err
	}
	return p.shorten(v)
}

// shorten returns the reserve. The caller holds updating, and no write is in doubt.
func (p *space) shorten(v *catalog.Volume) error {
	p.mu.Lock()
	used := max(p.visible(), p.hidden)
	p.mu.Unlock()
	if err := p.legs.mirror.FlushLegs(); err != nil { // or a route could repeat a write in a slab that is free by then
		return err
	}
	p.mu.Lock()
	keep := p.least(max(used, p.visible()))
	p.labelled = min(p.labelled, keep)
	p.mu.Unlock()
	if keep >= v.Length {
		return nil
	}
	return p.update(catalog.Update{Shorten: keep})
}

// least returns the length to which the legs may be cut if the volume needs so many slabs. The map on a
// stale leg names whatever the volume had when that was dropped.
func (p *space) least(needs uint32) uint32 {
	if _, v, err := p.legs.owner(); err == nil && !hasSalvageable(v) {
		return needs
	}
	return max(needs, p.visible(), p.floor)
}

func hasSalvageable(v *catalog.Volume) bool {
	return slices.ContainsFunc(v.Legs, func(g catalog.Leg) bool { return g.Salvageable() })
}
