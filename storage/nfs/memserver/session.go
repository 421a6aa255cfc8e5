package memserver

import (
	"cmp"
	"encoding/binary"
	"maps"
)

const (
	errClientBusy  status = 10074
	errStaleClient status = 10022
	errBadSession  status = 10052
	errBadSlot     status = 10053
	errComplete    status = 10054
	errMisordered  status = 10063
	errTooManyOps  status = 10070

	maxSlots, maxOps = 30, 16
)

type client struct {
	id        uint64
	owner     string
	verifier  uint64
	confirmed bool
	reclaimed bool
	sequence  uint32 // of the last CREATE_SESSION
	running   int    // requests
	opens     int
}

type session struct {
	*client
	sequences []uint32
	busy      []bool
}

// state is what a restart loses.
type state struct {
	clients  map[uint64]*client
	sessions map[string]*session
	serial   uint32
}

// Clients counts the confirmed clients.
func (s *Server) Clients() (n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, k := range s.clients {
		if k.confirmed {
			n++
		}
	}
	return n
}

func (s *Server) newID() uint64 {
	s.serial++
	return uint64(s.boot)<<32 | uint64(s.serial)
}

func (s *Server) clientOf(owner string, confirmed bool) *client {
	for _, k := range s.clients {
		if k.owner == owner && k.confirmed == confirmed {
			return k
		}
	}
	return nil
}

// exchangeID follows the cases of RFC 8881, section 18.35.4.
func (c *compound) exchangeID() status {
	const confirmed, nonPNFS = 1 << 31, 0x10000
	verifier, owner := c.in.Uint64(), c.in.String(1024)
	c.in.Uint32()
	c.in.Require(c.in.Uint64() == 0) // SP4_NONE, and no implementation ID
	if c.clients == nil {
		c.clients, c.sessions = map[uint64]*client{}, map[string]*session{}
	}
	k, flags := c.clientOf(owner, true), uint32(nonPNFS|confirmed)
	if k == nil || k.verifier != verifier {
		if earlier := c.clientOf(owner, false); earlier != nil {
			delete(c.clients, earlier.id)
		}
		k, flags = &client{id: c.newID(), owner: owner, verifier: verifier}, nonPNFS
		c.clients[k.id] = k
		if c.o.EndsAtClaim {
			maps.DeleteFunc(c.sessions, func(_ string, s *session) bool { return s.owner == owner })
		}
	}
	c.out.Uint64(k.id)
	c.out.Uint32(k.sequence+1, flags, 0, 0, 0)
	name := cmp.Or(c.o.Name, "memserver")
	c.out.String(name) // the major ID of the owner
	c.out.String(name) // the scope
	c.out.Uint32(0)
	return ok
}

// channel reads a channel_attrs4, and returns what is granted of it.
func (c *compound) channel() []uint32 {
	granted := make([]uint32, 7)
	for i, most := range []int{0, c.transfer() + 4096, c.transfer() + 4096, 2048, maxOps, maxSlots} {
		granted[i] = min(c.in.Uint32(), uint32(most))
	}
	c.in.Fixed(4 * c.in.Count(1))
	return granted
}

func (c *compound) createSession() status {
	k, sequence := c.clients[c.in.Uint64()], c.in.Uint32()
	c.in.Uint32()
	fore, back := c.channel(), c.channel()
	c.in.Uint32()
	for range c.in.Count(8) {
		c.in.Require(c.in.Uint32() == 0) // AUTH_NONE
	}
	switch {
	case k == nil:
		return errStaleClient
	case sequence != k.sequence+1:
		return errMisordered
	}
	if old := c.clientOf(k.owner, true); old != nil && old != k {
		if old.running > 0 && !c.o.ReplacesBusy {
			c.conns[c.conn] = true
			return errDelay
		}
		delete(c.clients, old.id)
		maps.DeleteFunc(c.sessions, func(_ string, s *session) bool { return s.client == old && !c.o.KeepsReplaced })
	}
	k.confirmed, k.sequence = true, sequence
	id := binary.BigEndian.AppendUint64(make([]byte, 8), c.newID())
	c.sessions[string(id)] = &session{k, make([]uint32, fore[5]), make([]bool, fore[5])}
	c.out.Fixed(id)
	c.out.Uint32(sequence, 0)
	c.out.Uint32(fore...)
	c.out.Uint32(back...)
	return ok
}

func (c *compound) sequence() status {
	id, sequence, slot := c.in.Fixed(16), c.in.Uint32(), c.in.Uint32()
	c.in.Fixed(8)
	s := c.sessions[string(id)]
	switch {
	case s == nil:
		return errBadSession
	case c.count > maxOps:
		return errTooManyOps
	case int(slot) >= len(s.sequences):
		return errBadSlot
	case s.busy[slot] || sequence != s.sequences[slot]+1:
		return errMisordered
	}
	s.sequences[slot], s.busy[slot], c.client = sequence, true, s.client
	s.running++
	c.done = func() { s.busy[slot], s.running = false, s.running-1 }
	c.out.Fixed(id)
	c.out.Uint32(sequence, slot, uint32(len(s.sequences)-1), uint32(min(cmp.Or(c.o.TargetSlots, maxSlots), len(s.sequences))-1), 0)
	return ok
}

func (c *compound) destroySession() status {
	id := string(c.in.Fixed(16))
	if c.sessions[id] == nil {
		return errBadSession
	}
	if c.sessions[id].running > 0 {
		return errDelay
	}
	delete(c.sessions, id)
	return ok
}

func (c *compound) destroyClient() status {
	k := c.clients[c.in.Uint64()]
	if k == nil {
		return errStaleClient
	}
	for _, s := range c.sessions {
		if s.client == k || k.opens > 0 {
			return errClientBusy
		}
	}
	delete(c.clients, k.id)
	return ok
}

func (c *compound) reclaimComplete() status {
	c.in.Bool()
	if c.client.reclaimed {
		return errComplete
	}
	c.client.reclaimed = true
	return ok
}
