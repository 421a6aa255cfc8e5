package conntrack

import (
	"time"

	"ringo/network/packet"
)

// ID is an entry of a Table. It is valid until the next call that adds or finds another entry.
type ID int32

// None is no entry.
const None ID = 0

// Conn is the entry of a connection.
type Conn struct {
	Mark      uint32    // for the table's user; 0 in a new entry
	Direction Direction // of its first packet

	state        state
	progress     progress
	share        Share
	seen         int32     // in seconds
	acks         [2]uint32 // the last one in each direction; during the handshake, the one that is due
	older, newer ID        // in the list of its state
}

// Share stands for the source that an entry counts against. Sources may have the same one.
type Share uint16

const shares = 1024

// list has the entries of a state, in the order of their last packets, and so of their expiry.
type list struct{ oldest, newest ID }

// Config describes a table.
type Config struct {
	Size int // entries
	// Aliases gives each entry a second key, such as the one that NAT translates the first to.
	Aliases bool
}

// Cost is the memory of such a table, in bytes.
func (c Config) Cost() uint64 {
	const conn, slot, head, fixed = 32, 48, 4, 8 << 10
	index := (c.Size+1)*slot + buckets(c.Size)*head
	if c.Aliases {
		index *= 2
	}
	return uint64((c.Size+1)*conn + index + fixed)
}

// Table has connections. Its user locks it. The times of its calls never go back.
type Table struct {
	conns         []Conn // by ID
	keys, aliases index
	lists         [states]list
	used          int           // entries that are not free
	active        int           // those that are not spare either
	shares        [shares]int32 // parts of active
	swept         int32         // when no entry was left to expire
}

// New makes an empty table.
func New(c Config) *Table {
	t := &Table{conns: make([]Conn, c.Size+1), keys: newIndex(c.Size), swept: -1}
	if c.Aliases {
		t.aliases = newIndex(c.Size)
	}
	for id := range c.Size {
		t.push(ID(id+1), free)
	}
	return t
}

// Size is how many entries the table holds.
func (t *Table) Size() int { return len(t.conns) - 1 }

// Len counts the entries.
func (t *Table) Len(now time.Duration) int {
	t.expire(seconds(now), t.used)
	return t.used
}

// Conn returns an entry.
func (t *Table) Conn(id ID) *Conn { return &t.conns[id] }

// Key returns the key of an entry.
func (t *Table) Key(id ID) *Key { return &t.keys.slots[id].key }

// Alias returns what SetAlias was given.
func (t *Table) Alias(id ID) *Key { return &t.aliases.slots[id].key }

// SetAlias gives a new entry its second key, which no other has.
func (t *Table) SetAlias(id ID, k *Key) { t.aliases.add(id, k) }

// Find returns the entry with a key, or None.
func (t *Table) Find(k *Key, now time.Duration) ID { return t.unexpired(t.keys.find(k), seconds(now)) }

// FindAlias is Find by the second key.
func (t *Table) FindAlias(k *Key, now time.Duration) ID {
	return t.unexpired(t.aliases.find(k), seconds(now))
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
	return Share(fold(a.Hi^t.keys.seed[0], a.Lo^t.keys.seed[1]) % shares)
}

// Add makes an entry for the first packet of a connection, whose key has none. It returns None if
// there is no room.
func (t *Table) Add(h *Headers, s Share, now time.Duration) ID {
	c := Conn{Direction: h.Direction, share: s % shares}
	if h.Protocol == packet.ProtocolTCP && h.Kind == Data { // its handshake was before the table
		c.progress, c.acks[h.Direction&1] = confirmed, h.Ack
	}
	if t.exceeds(c.share, seconds(now)) {
		return None
	}
	return t.insert(&h.Key, c, c.progress.state(h.Protocol), seconds(now))
}

// AddDatagram notes that a first fragment was passed on. It returns the entry of its datagram, or None.
func (t *Table) AddDatagram(h *Headers, s Share, now time.Duration) ID {
	k, c := h.Datagram(), Conn{Direction: h.Direction, share: s % shares}
	if id := t.Find(&k, now); id != None {
		c.acks = t.conns[id].acks // the receiver may have kept either
		t.Remove(id)
	}
	c.acks[0] = max(c.acks[0], uint32(h.End))
	if t.exceeds(c.share, seconds(now)) {
		return None
	}
	return t.insert(&k, c, fragment, seconds(now))
}

// FindDatagram returns the entry for a later fragment. It is None unless the first fragment was passed
// on, and this one cannot overwrite it.
func (t *Table) FindDatagram(h *Headers, now time.Duration) ID {
	k := h.Datagram()
	id := t.Find(&k, now)
	if id != None && uint32(h.Offset) < t.conns[id].acks[0] {
		return None
	}
	return id
}

// exceeds reports whether a share may have no more entries. The last quarter of the table is for those with less
// than a sixteenth of it.
func (t *Table) exceeds(s Share, now int32) bool {
	if now != t.swept {
		t.expire(now, expireAtOnce)
	}
	size := t.Size()
	return t.active >= size-size/4 && int(t.shares[s]) > size/16
}

func (t *Table) insert(k *Key, c Conn, s state, seen int32) ID {
	id := t.vacate()
	if id == None {
		return None
	}
	t.unlink(id)
	c.seen = seen
	t.conns[id] = c
	t.push(id, s)
	t.keys.add(id, k)
	t.used++
	return id
}

// expireAtOnce bounds the work for one packet.
const expireAtOnce = 8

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

// vacate returns a free entry, or None.
func (t *Table) vacate() ID {
	for s := free; s < firstKept; s++ {
		if id := t.lists[s].oldest; id != None {
			if s != free {
				t.Remove(id)
			}
			return id
		}
	}
	return None
}

// Remove frees an entry.
func (t *Table) Remove(id ID) {
	t.keys.remove(id)
	t.aliases.remove(id)
	t.move(id, free, 0)
	t.used--
}

// move makes an entry the newest of a state.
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
	if c.state >= firstPending {
		t.active--
		t.shares[c.share]--
	}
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
	if s >= firstPending {
		t.active++
		t.shares[c.share]++
	}
}
