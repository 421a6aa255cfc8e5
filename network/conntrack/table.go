package conntrack

import (
	"time"

	"ringo/network/packet"
)

// An ID identifies an entry of a Table. It is valid until the next call that adds or finds another entry.
type ID int32

// None is no entry.
const None ID = 0

// Conn is the entry of a connection.
type Conn struct {
	// Generation identifies the state of the table's user under which the connection was admitted: a firewall's rules,
	// or a NAT guest's run. The user sets it, and compares it to notice that this state has changed. It is 0 in a new
	// or imported entry.
	Generation uint32
	Original   Direction // the direction of its first packet

	state        state
	status       status
	share        Share
	seen         int32     // the time of its last packet, in seconds
	acks         [2]uint32 // the last acknowledgement in each direction; during the handshake, the expected one
	older, newer ID        // in the list of its state
}

// A Share is an account against which entries are counted, so that one source cannot fill the table. Several sources
// may have the same share.
type Share uint16

const shares = 1024

// A list has the entries of one state. They are ordered by their last packets, and therefore by their expiry. Only an
// entry that a flood has passed over is out of order, and may expire late.
type list struct {
	oldest, newest ID
	length         int32
}

// usage counts the entries of a share.
type usage struct{ pending, kept int32 }

// Config describes a table.
type Config struct {
	Size int // entries
	// NAT gives each entry a second tuple, to which the first is translated.
	NAT bool
}

// Cost is the memory of such a table, in bytes.
func (c Config) Cost() uint64 {
	const conn, slot, head, fixed = 32, 48, 4, 12 << 10
	index := (c.Size+1)*slot + buckets(c.Size)*head
	if c.NAT {
		index *= 2
	}
	return uint64((c.Size+1)*conn + index + fixed)
}

// A Table holds connections. Its user provides the locking, and passes times that never decrease.
type Table struct {
	conns              []Conn // by ID
	tuples, translated index
	lists              [states]list
	used               int // entries that are not free
	shares             [shares]usage
	swept              int32 // the last second in which all expired entries were removed
}

// New makes an empty table.
func New(c Config) *Table {
	t := &Table{conns: make([]Conn, c.Size+1), tuples: newIndex(c.Size), swept: -1}
	if c.NAT {
		t.translated = newIndex(c.Size)
	}
	for id := range c.Size {
		t.push(ID(id+1), free)
	}
	return t
}

// Size is how many entries the table holds.
func (t *Table) Size() int { return len(t.conns) - 1 }

// Len removes the expired entries, and counts the others.
func (t *Table) Len(now time.Duration) int {
	t.expire(seconds(now), t.used)
	return t.used
}

// Conn returns an entry.
func (t *Table) Conn(id ID) *Conn { return &t.conns[id] }

// Tuple returns the tuple of an entry.
func (t *Table) Tuple(id ID) *Tuple { return &t.tuples.slots[id].tuple }

// Translated returns the tuple that SetTranslated has given an entry.
func (t *Table) Translated(id ID) *Tuple { return &t.translated.slots[id].tuple }

// SetTranslated gives a new entry its translated tuple. No other connection may have the same one.
func (t *Table) SetTranslated(id ID, k *Tuple) { t.translated.add(id, k) }

// Find returns the entry with a tuple, or None.
func (t *Table) Find(k *Tuple, now time.Duration) ID {
	return t.unexpired(t.tuples.find(k), seconds(now))
}

// FindTranslated returns the entry with a translated tuple, or None.
func (t *Table) FindTranslated(k *Tuple, now time.Duration) ID {
	return t.unexpired(t.translated.find(k), seconds(now))
}

func (t *Table) unexpired(id ID, now int32) ID {
	if id != None && t.conns[id].expired(now) {
		t.Remove(id)
		return None
	}
	return id
}

func (c *Conn) expired(now int32) bool { return now-c.seen > timeouts[c.state] }

// ShareOf returns the share of an address.
func (t *Table) ShareOf(a Addr) Share {
	return Share(fold(a.Hi^t.tuples.seed[0], a.Lo^t.tuples.seed[1]) % shares)
}

// Add creates an entry for the first packet of a connection. Its tuple must not have an entry yet. Add returns None if
// there is no room.
func (t *Table) Add(h *Headers, s Share, now time.Duration) ID {
	c := Conn{Original: h.Direction, share: s % shares}
	if h.Protocol == packet.ProtocolTCP && h.Kind == Data { // picked up in mid-stream: the table has missed the handshake
		c.status, c.acks[h.Direction&1] = assured|pickedUp, h.Ack
	}
	t.expireSome(seconds(now))
	if t.exceeds(c.share) {
		return None
	}
	return t.insert(&h.Tuple, c, c.status.state(h.Protocol), seconds(now))
}

// AddDatagram records that a first fragment was passed on. It returns the entry for the datagram's later fragments, or
// None if there is no room. In such an entry, acks[0] is the offset at which the first fragment ends.
func (t *Table) AddDatagram(h *Headers, s Share, now time.Duration) ID {
	k, c := h.FragmentTuple(), Conn{Original: h.Direction, share: s % shares}
	if id := t.Find(&k, now); id != None {
		c.acks = t.conns[id].acks // a second first fragment: the receiver may have kept either, so the longer counts
		t.Remove(id)
	}
	c.acks[0] = max(c.acks[0], uint32(h.End))
	t.expireSome(seconds(now))
	return t.insert(&k, c, fragment, seconds(now))
}

// FindDatagram returns the entry for a later fragment. It returns None unless the first fragment was passed on, and
// this fragment does not overlap it.
func (t *Table) FindDatagram(h *Headers, now time.Duration) ID {
	k := h.FragmentTuple()
	id := t.Find(&k, now)
	if id != None && uint32(h.Offset) < t.conns[id].acks[0] {
		return None
	}
	return id
}

func (t *Table) insert(k *Tuple, c Conn, s state, seen int32) ID {
	id := t.vacate(c.share, seen)
	if id == None {
		return None
	}
	t.unlink(id)
	c.seen = seen
	t.conns[id] = c
	t.push(id, s)
	t.tuples.add(id, k)
	t.used++
	return id
}

// expireAtOnce is the most entries that one packet removes, which limits its latency.
const expireAtOnce = 8

func (t *Table) expireSome(now int32) {
	if now != t.swept {
		t.expire(now, expireAtOnce)
	}
}

// expire removes up to n entries that are too old.
func (t *Table) expire(now int32, n int) {
	for s := free + 1; s < states; s++ {
		for id := t.lists[s].oldest; id != None && t.conns[id].expired(now); id = t.lists[s].oldest {
			n--
			if n < 0 {
				return
			}
			t.Remove(id)
		}
	}
	t.swept = now
}

// Remove frees an entry.
func (t *Table) Remove(id ID) {
	t.tuples.remove(id)
	t.translated.remove(id)
	t.move(id, free, 0)
	t.used--
}

// move puts an entry at the newest end of a state's list.
func (t *Table) move(id ID, s state, now int32) {
	t.unlink(id)
	t.conns[id].seen = now
	t.push(id, s)
}

func (t *Table) unlink(id ID) {
	c := &t.conns[id]
	l := &t.lists[c.state]
	if c.older == None {
		l.oldest = c.newer
	} else {
		t.conns[c.older].newer = c.newer
	}
	if c.newer == None {
		l.newest = c.older
	} else {
		t.conns[c.newer].older = c.older
	}
	t.count(c, -1)
}

func (t *Table) push(id ID, s state) {
	c, l := &t.conns[id], &t.lists[s]
	c.state, c.older, c.newer = s, l.newest, None
	if l.newest == None {
		l.oldest = id
	} else {
		t.conns[l.newest].newer = id
	}
	l.newest = id
	t.count(c, 1)
}

func (t *Table) count(c *Conn, n int32) {
	t.lists[c.state].length += n
	switch {
	case c.state >= firstKept:
		t.shares[c.share].kept += n
	case c.state >= firstPending:
		t.shares[c.share].pending += n
	}
}

// IsLive reports whether an ID that was valid once stands for a connection, which may be a later one.
func (t *Table) IsLive(id ID, now time.Duration) bool {
	c := &t.conns[id]
	return c.state != free && c.state != fragment && !c.expired(seconds(now))
}
