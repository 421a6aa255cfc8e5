package nvmetcp

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/storage/block"
)

// registrantsOnly is the type of our reservations: write exclusive, registrants only.
const registrantsOnly = 3

// Actions of Reservation Register, Acquire and Release.
const (
	actRegister, actUnregister, actReplace  = 0, 1, 2
	actAcquire, actPreempt, actPreemptAbort = 0, 1, 2
	actClear                                = 1
)

var errNoReservations = fmt.Errorf("%w: the namespace has no reservations of the type write exclusive, registrants only", block.ErrUnsupported)

// report is the answer to Reservation Report.
type report struct {
	block.Fences
	kind   byte   // of the reservation; 0 without one
	own    uint64 // the key of the host that has asked
	holds  bool   // that host is the holder
	marked bool   // markerKey is registered
}

// foreign returns an error if the reservation has another type than ours.
func (r *report) foreign() error {
	if r.kind != 0 && r.kind != registrantsOnly {
		return fmt.Errorf("%w: key %#x has a reservation of another type, %d", block.ErrFenced, r.Owner, r.kind)
	}
	return nil
}

// reserver sends reservation commands by one controller.
type reserver struct {
	ctx        context.Context
	paths      *multipath
	controller *controller
	persistent bool
	abort      *abort // that the commands belong to; may be nil
}

// reserver returns one for a controller with the current host identifier; for any if c is nil.
func (m *multipath) reserver(ctx context.Context, c *controller) (reserver, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if c == nil {
		c = m.pick(false)
	}
	switch {
	case m.closed:
		return reserver{}, block.ErrGone
	case !m.ns.reservable:
		return reserver{}, errNoReservations
	case !c.usable() || c.host != m.host:
		return reserver{}, block.ErrNotSent
	}
	return reserver{ctx, m, c, m.ns.persistent, nil}, nil
}

// reserving runs f, and again on another path if the controller fails meanwhile. Each f starts
// from a report, so it can be repeated.
func (m *multipath) reserving(ctx context.Context, f func(reserver) error) (err error) {
	for range m.allPaths() {
		var r reserver
		if r, err = m.reserver(ctx, nil); err != nil {
			break
		}
		if err = f(r); !undelivered(err) {
			break
		}
	}
	return err
}

// undelivered reports whether an error comes from the path, and not from the target's answer.
func undelivered(err error) bool {
	return errors.Is(err, block.ErrNotSent) || errors.Is(err, block.ErrUnanswered)
}

func (r reserver) send(opcode byte, action uint32, keys ...uint64) error {
	var data []byte
	for _, k := range keys {
		data = le.AppendUint64(data, k)
	}
	c := newCommand(newEntry(opcode, r.controller.config.Namespace, action), data)
	c.untimed, c.costly = r.abort != nil, r.abort != nil
	if opcode == opAcquire && action&7 == actPreemptAbort {
		c.maxRetries = 0 // a repetition would find no host to wait for, and succeed
	}
	return r.controller.io.do(r.ctx, c)
}

func (r reserver) report() (p report, err error) {
	const extended, size = 1, 64 // of the header and of each registrant
	c := r.controller
	var b []byte
	for need := 4096; len(b) < need; need = size + size*int(le.Uint16(b[5:])) {
		if need > int(c.transfer) {
			return p, fmt.Errorf("%w: the reservation report has %d bytes", block.ErrMedium, need)
		}
		if b, err = c.io.readUpTo(r.ctx, newEntry(opReport, c.config.Namespace, uint32(need/4-1), extended), need); err != nil {
			return p, fmt.Errorf("reading the reservations: %w", err)
		}
		if len(b) < size || len(b) < min(need, size+size*int(le.Uint16(b[5:]))) {
			return p, fmt.Errorf("%w: the reservation report ends after %d bytes, before its last registrant", block.ErrMedium, len(b))
		}
	}
	p.kind = b[4]
	for e := range slices.Chunk(b[size:size+size*int(le.Uint16(b[5:]))], size) {
		key, holds := le.Uint64(e[8:]), e[2]&1 != 0 && p.kind != 0
		if key != markerKey && key != waiverKey {
			p.Keys = append(p.Keys, key)
		}
		p.marked = p.marked || key == markerKey
		if holds {
			p.Owner = key
		}
		if hostID(e[16:32]) == c.host {
			p.own, p.holds = key, holds
		}
	}
	slices.Sort(p.Keys)
	p.Keys = slices.Compact(p.Keys)
	return p, nil
}

// register changes this host's key; 0 stands for none. Where the namespace can, it is asked to keep
// reservations through a loss of power.
func (r reserver) register(old, key uint64) error {
	const persist = 3 << 30
	action := uint32(actReplace)
	switch {
	case old == key:
		return nil
	case old == 0:
		action = actRegister
	case key == 0:
		action = actUnregister
	}
	if r.persistent {
		action |= persist
	}
	return r.send(opRegister, action, old, key)
}

// ensure reserves the namespace if nobody has, and returns the report. key must be registered.
func (r reserver) ensure(key uint64) (report, error) {
	p, err := r.report()
	if err == nil && p.own == key && p.kind == 0 {
		if err = r.send(opAcquire, actAcquire|registrantsOnly<<8, key, 0); err == nil || errors.Is(err, statusConflict) { // another host was faster
			p, err = r.report()
		}
	}
	switch {
	case err != nil:
		return p, err
	case p.own != key:
		return p, fmt.Errorf("%w: key %#x is not registered", block.ErrFenced, key)
	case p.kind == 0:
		return p, fmt.Errorf("%w: the target does not keep the reservation", block.ErrMedium)
	}
	return p, p.foreign()
}

// preempt sends Preempt, or Preempt and Abort, for each victim. A conflict may only say that one is missing.
func (r reserver) preempt(action uint32, key uint64, victims []uint64) error {
	for _, v := range victims {
		sent := time.Now()
		err := r.send(opAcquire, action|registrantsOnly<<8, key, v)
		if action == actPreemptAbort {
			r.abort.note(v, sent, err)
		}
		if err != nil && !errors.Is(err, statusConflict) {
			return err
		}
	}
	return nil
}

// checkVictims validates the keys that a node with a key is to preempt.
func checkVictims(key uint64, victims []uint64) error {
	if slices.Contains(victims, key) || slices.Contains(victims, 0) {
		return fmt.Errorf("the keys to preempt, %#x, include 0 or this node's own", victims)
	}
	return nil
}

// evict preempts keys, and checks that they are gone.
func (r reserver) evict(action uint32, key uint64, victims []uint64) (report, error) {
	p, err := r.ensure(key)
	for attempt := 0; err == nil && len(victims) > 0; attempt++ {
		switch {
		case attempt == 3:
			return p, fmt.Errorf("%w: the target does not preempt the keys %#x", block.ErrMedium, victims)
		case attempt > 0 && p.holds:
			err = r.preemptAsOther(action, key, victims)
		default:
			err = r.preempt(action, key, victims)
		}
		if err == nil {
			p, err = r.ensure(key)
		}
		victims = among(victims, p.Keys)
	}
	return p, err
}

// among returns the keys that are also in list.
func among(keys, list []uint64) []uint64 {
	return slices.DeleteFunc(slices.Clone(keys), func(k uint64) bool { return !slices.Contains(list, k) })
}

// connectAs returns a reserver with a new controller on the same path, under another host identifier.
// The caller closes that controller.
func (r reserver) connectAs(host hostID) (reserver, error) {
	other, ns, err := connect(r.ctx, r.controller.config, r.controller.portal, host)
	if err != nil {
		return r, fmt.Errorf("%w: %w", block.ErrNotSent, err)
	}
	if ns.info.WWN != r.paths.Info().WWN {
		other.close(block.ErrGone)
		return r, errOtherNamespace
	}
	r.controller = other
	return r, nil
}

// asHost runs f by a temporary controller of connectAs.
func (r reserver) asHost(host hostID, f func(reserver) error) error {
	other, err := r.connectAs(host)
	if err != nil {
		return err
	}
	defer other.controller.close(block.ErrGone)
	return f(other)
}

// preemptAsOther preempts under a second host identifier, because Linux's target lets the holder's
// Preempt succeed without removing anybody. That host sends no writes, and registers our key, so
// that whoever preempts us removes it too.
func (r reserver) preemptAsOther(action uint32, key uint64, victims []uint64) error {
	host := r.controller.host
	host[len(host)-1] ^= 1
	return r.asHost(host, func(second reserver) error {
		p, err := second.report()
		if err == nil {
			err = second.register(p.own, key)
		}
		if err == nil {
			p, err = r.report()
		}
		if err == nil && p.own == key { // else we were preempted before it had registered
			err = second.preempt(action, key, victims)
		}
		if err == nil {
			p, err = second.report()
		}
		if err != nil || p.holds { // a holder that unregisters would open the namespace to all
			return err
		}
		return second.register(p.own, 0)
	})
}

func (r reserver) fences() (block.Fences, error) {
	p, err := r.report()
	if err == nil {
		err = p.foreign()
	}
	return p.Fences, err
}
