package memtarget

import (
	"encoding/binary"
	"strings"
)

// reservations are the persistent ones of a unit, of the type write exclusive,
// registrants only.
type reservations struct {
	keys   map[string]uint64 // by nexus
	holder string
	kind   byte // of the holder's reservation, as READ RESERVATION reports it
	count  uint32
	aptpl  bool // as the last registration has set it, whoever sent that

	// barred has the initiators and portal groups whose last change of a registration was a removal.
	barred map[string]bool

	attentions attentions
}

// allow reports whether a nexus may run a command. LIO lets any nexus flush.
func (r *reservations) allow(nexus string, op byte, byInitiator bool) bool {
	if writes := op == 0x8a || op == 0x89 || op == 0x93 || op == 0x42; !writes || r.holder == "" {
		return true
	}
	if !byInitiator {
		return r.keys[nexus] != 0
	}
	acl, isid := splitNexus(nexus)
	if holder, held := splitNexus(r.holder); holder == acl {
		return isid == held
	}
	barred, known := r.barred[acl]
	return known && !barred
}

// splitNexus returns the initiator with its portal group, and the four bytes of the ISID that LIO
// compares.
func splitNexus(nexus string) (acl, isid string) {
	parts := strings.Split(nexus, ",")
	if len(parts) != 3 {
		return nexus, ""
	}
	return parts[0] + "," + parts[2], parts[1][:8]
}

// setKey adds or changes a registration; 0 removes it.
func (r *reservations) setKey(nexus string, key uint64) {
	if r.keys == nil {
		r.keys, r.barred = map[string]uint64{}, map[string]bool{}
	}
	acl, _ := splitNexus(nexus)
	if (key == 0) != (r.keys[nexus] == 0) {
		r.barred[acl] = key == 0
	}
	r.keys[nexus] = key
	if key == 0 {
		delete(r.keys, nexus)
	}
}

// report lists the keys (0) or the reservation (1).
func (r *reservations) report(action byte) []byte {
	b := binary.BigEndian.AppendUint32(nil, r.count)
	b = append(b, 0, 0, 0, 0)
	switch {
	case action == 0:
		for _, k := range r.keys {
			b = binary.BigEndian.AppendUint64(b, k)
		}
	case r.holder != "":
		b = binary.BigEndian.AppendUint64(b, r.keys[r.holder])
		b = append(b, 0, 0, 0, 0, 0, r.kind, 0, 0)
	}
	binary.BigEndian.PutUint32(b[4:], uint32(len(b)-8))
	return b
}

// Service actions of PERSISTENT RESERVE OUT.
const (
	actReserve      = 1
	actRelease      = 2
	actClear        = 3
	actPreempt      = 4
	actPreemptAbort = 5
	actIgnore       = 6 // REGISTER AND IGNORE EXISTING KEY
)

// Unit attentions about reservations.
const (
	reservationsPreempted  = 0x2a03
	reservationsReleased   = 0x2a04
	registrationsPreempted = 0x2a05
)

// reserveOut registers, reserves, releases, clears or preempts. The unit is locked.
func (c *conn) reserveOut(w *command) (out []byte, status byte, why []byte) {
	if len(w.data) != 24 {
		return nil, check, sense(5, 0x1a00)
	}
	r, action := &c.t.Unit.reserved, w.cdb[1]
	key, other, aptpl := binary.BigEndian.Uint64(w.data), binary.BigEndian.Uint64(w.data[8:]), w.data[20]&1 != 0
	switch {
	case action == actIgnore && aptpl && c.t.WithoutAPTPL:
		return nil, check, sense(5, 0x2600)
	case action == actPreemptAbort && c.t.WithoutPreemptAbort:
		return nil, check, sense(5, 0x2400)
	case action == actIgnore:
		r.register(c.nexus, other, aptpl)
	case r.keys[c.nexus] == 0 && action <= actClear && r.holder == "":
		return nil, check, sense(2, 0x0800) // as LIO; SPC has RESERVATION CONFLICT
	case key == 0 || r.keys[c.nexus] != key:
		return nil, conflict, nil
	case action == actReserve:
		if r.holder != "" && r.holder != c.nexus {
			return nil, conflict, nil
		}
		r.holder, r.kind = c.nexus, w.cdb[2]&0xf
	case action == actRelease:
		r.release(c.nexus)
	case action == actClear:
		r.count++
		r.warnOthers(c.nexus, reservationsPreempted)
		r.keys, r.holder = nil, ""
	case (action == actPreempt || action == actPreemptAbort) && other == 0:
		return nil, check, sense(5, 0x2600)
	case action == actPreempt || action == actPreemptAbort:
		gone := r.preempt(c.nexus, other)
		if len(gone) == 0 {
			return nil, conflict, nil
		}
		if action == actPreemptAbort {
			w.aborts = gone
			c.t.mu.Lock()
			c.t.forget(func(o *conn) bool { return gone[o.joined] })
			c.t.mu.Unlock()
		}
	default:
		return nil, check, sense(5, 0x2400)
	}
	return nil, good, nil
}

// register gives a nexus a key; 0 removes it.
func (r *reservations) register(nexus string, key uint64, aptpl bool) {
	r.count++
	r.aptpl = aptpl
	if key == 0 {
		r.release(nexus)
	}
	r.setKey(nexus, key)
}

// release ends the reservation if this nexus holds it.
func (r *reservations) release(nexus string) {
	if r.holder == nexus {
		r.holder = ""
		r.warnOthers(nexus, reservationsReleased)
	}
}

// preempt removes the registrations with a key, takes the reservation if one of them held
// it, and returns those that it has removed.
func (r *reservations) preempt(nexus string, key uint64) map[string]bool {
	gone := map[string]bool{}
	for n, k := range r.keys {
		if k == key && n != nexus {
			gone[n] = true
			r.setKey(n, 0)
			r.attentions.raise(n, registrationsPreempted)
		}
	}
	if gone[r.holder] {
		r.holder = nexus
	}
	r.count++
	return gone
}

func (r *reservations) warnOthers(nexus string, code uint16) {
	for n := range r.keys {
		if n != nexus {
			r.attentions.raise(n, code)
		}
	}
}

// powerCycle keeps the reservations only with APTPL.
func (r *reservations) powerCycle() {
	r.attentions.clear()
	r.count = 0
	if !r.aptpl {
		r.forget()
	}
}

func (r *reservations) forget() {
	r.keys = nil
	r.holder = ""
	r.count = 0
	r.aptpl = false
}

// ForgetFences drops all registrations and the reservation, even with APTPL, and raises no unit
// attention.
func (u *Unit) ForgetFences() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.reserved.forget()
}

// ReserveForAnother gives the unit a reservation of the type Write Exclusive, held by an initiator
// that is gone.
func (u *Unit) ReserveForAnother(key uint64) {
	const writeExclusive = 1
	u.mu.Lock()
	defer u.mu.Unlock()
	u.reserved.register("another", key, true)
	u.reserved.holder, u.reserved.kind = "another", writeExclusive
}
