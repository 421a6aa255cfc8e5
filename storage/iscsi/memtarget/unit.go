package memtarget

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"sync"
)

// Unit is a disk in memory.
type Unit struct {
	Sector int
	Thin   bool // it has UNMAP and WRITE SAME
	Serial string

	mu       sync.Mutex
	data     []byte
	commands map[byte]int
	reserved reservations
	cache    cache // nil: each write is stable at once
}

// NewUnit makes a thin disk with sectors of 512 bytes.
func NewUnit(size int) *Unit {
	return &Unit{Sector: 512, Thin: true, Serial: "memory-1", data: make([]byte, size), commands: map[byte]int{}}
}

// NewUnitOf creates a unit with the given content, and takes ownership of data.
func NewUnitOf(data []byte) *Unit {
	u := NewUnit(0)
	u.data = data
	return u
}

// View calls a function with the content.
func (u *Unit) View(f func(data []byte) error) error {
	u.mu.Lock()
	defer u.mu.Unlock()
	return f(u.data)
}

// Resize changes the size. Attention tells of it.
func (u *Unit) Resize(size int) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.data = append(u.data, make([]byte, max(0, size-len(u.data)))...)[:size]
}

// Clear makes all of it zeroes.
func (u *Unit) Clear() {
	u.mu.Lock()
	defer u.mu.Unlock()
	clear(u.data)
}

// Commands is how many were carried out, by the first byte.
func (u *Unit) Commands(op byte) int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.commands[op]
}

const (
	good        = 0
	check       = 2
	conflict    = 0x18
	taskSetFull = 0x28
)

// refusal is the sense code with which a port in an ALUA state refuses a command; 0 if it
// takes it. Only a standby port takes READ CAPACITY and commands about reservations.
func refusal(state, op byte) uint16 {
	const standby, unavailable = 2, 3
	switch {
	case state < standby || op == 0x12 || op == 0xa0 || op == 0xa3:
		return 0
	case state == standby && (op == 0x9e || op == 0x5e || op == 0x5f):
		return 0
	case state == standby:
		return 0x040b
	case state == unavailable:
		return 0x040c
	}
	return 0x040a // in transition
}

// sense is sense data for a key and a code.
func sense(key byte, code uint16) []byte {
	b := make([]byte, 18)
	b[0], b[2], b[7] = 0x70, key, 10
	binary.BigEndian.PutUint16(b[12:], code)
	return b
}

// execute carries out a command.
func (c *conn) execute(w *command) (out []byte, status byte, why []byte) {
	op := w.cdb[0]
	if c.t.LUN != 0 && w.lun != c.t.LUN && op != 0xa0 {
		if op == 0x12 {
			return []byte{0: 0x7f, 35: 0}, good, nil // no unit at this address
		}
		return nil, check, sense(5, 0x2500)
	}
	state, groups := c.t.state(c.portal)
	u := c.t.Unit
	u.mu.Lock()
	defer u.mu.Unlock()
	if op != 0x12 && op != 0xa0 {
		if code := u.reserved.attentions.take(c.nexus); code != 0 {
			c.refused(w)
			return nil, check, sense(6, code)
		}
	}
	u.commands[op]++
	if code := refusal(state, op); code != 0 {
		c.refused(w)
		return nil, check, sense(2, code)
	}
	if c.t.WithoutReservations && (op == 0x5e || op == 0x5f) {
		return nil, check, sense(5, 0x2000)
	}
	if !c.t.IgnoresReservations && !u.reserved.allow(c.nexus, op, c.t.ByInitiator) {
		return nil, conflict, nil
	}
	switch op {
	case 0x00:
		return nil, good, nil
	case 0x91:
		clear(u.cache)
		return nil, good, nil
	case 0x12:
		return u.inquiry(w.cdb, groups, byte(c.port()))
	case 0xa3:
		return c.t.groups(), good, nil
	case 0x5e:
		return u.reserved.report(w.cdb[1]), good, nil
	case 0x5f:
		return c.reserveOut(w)
	case 0x89:
		return u.compare(w)
	case 0x5a:
		return cut([]byte{6: 0, 7: 0, 3: 0x10, 8: 8, 9: 18, 10: 4, 27: 0}, int(w.cdb[8])), good, nil
	case 0xa0:
		return binary.BigEndian.AppendUint64([]byte{3: 8, 7: 0}, uint64(cmp.Or(c.t.LUN, 1))<<48), good, nil
	case 0x9e:
		return u.capacity(), good, nil
	case 0x88, 0x8a, 0x93:
		return u.transfer(w)
	case 0x42:
		if len(w.data) < 24 || !u.Thin {
			return nil, check, sense(5, 0x2400)
		}
		return u.fill(binary.BigEndian.Uint64(w.data[8:]), binary.BigEndian.Uint32(w.data[16:]), 0xdd)
	}
	return nil, check, sense(5, 0x2000)
}

// refused acts on a command that ends before it has begun. The unit is locked.
func (c *conn) refused(w *command) {
	u := c.t.Unit
	if c.t.BlindCompare && w.cdb[0] == 0x89 && bytes.HasPrefix(w.data, make([]byte, u.Sector)) {
		write := command{cdb: bytes.Clone(w.cdb), data: w.data[u.Sector:]}
		write.cdb[0] = 0x8a
		u.transfer(&write)
	}
}

func cut(b []byte, n int) []byte { return b[:min(len(b), n)] }

func (u *Unit) capacity() []byte {
	b := make([]byte, 32)
	binary.BigEndian.PutUint64(b, uint64(len(u.data)/u.Sector)-1)
	binary.BigEndian.PutUint32(b[8:], uint32(u.Sector))
	b[13] = 3
	if u.Thin {
		b[14] = 0x80
	}
	return b
}

func (u *Unit) inquiry(cdb []byte, groups bool, group byte) ([]byte, byte, []byte) {
	n := int(binary.BigEndian.Uint16(cdb[3:]))
	if cdb[1] == 0 {
		b := make([]byte, 36)
		b[2], b[3], b[4] = 6, 2, 31
		if groups {
			b[5] = 0x10
		}
		copy(b[8:], "RINGO   MEMORY          1   ")
		return cut(b, n), good, nil
	}
	var page []byte
	switch cdb[2] {
	case 0x80:
		page = []byte(u.Serial)
	case 0x83:
		page = append([]byte{1, 3, 0, 8}, "\x60123456"+u.Serial[len(u.Serial)-1:]...)
		page = append(page, 1, 0x14, 0, 4, 0, 0, 0, group) // relative target port
		page = append(page, 1, 0x15, 0, 4, 0, 0, 0, group)
	case 0xb0:
		page = make([]byte, 60)
		page[1] = 1                                // sectors of a COMPARE AND WRITE
		binary.BigEndian.PutUint32(page[4:], 256)  // sectors of a transfer
		binary.BigEndian.PutUint32(page[16:], 100) // of an UNMAP
		binary.BigEndian.PutUint64(page[32:], 64)  // of a WRITE SAME
	case 0xb2:
		page = []byte{0, 0x80, 0, 0}
	default:
		return nil, check, sense(5, 0x2400)
	}
	return cut(append([]byte{0, cdb[2], 0, byte(len(page))}, page...), n), good, nil
}

// transfer reads, writes, or repeats one sector.
func (u *Unit) transfer(w *command) ([]byte, byte, []byte) {
	at, n := binary.BigEndian.Uint64(w.cdb[2:]), binary.BigEndian.Uint32(w.cdb[10:])
	if all := uint64(len(u.data) / u.Sector); at > all || uint64(n) > all-at || n > 256 {
		return nil, check, sense(5, 0x2100)
	}
	part := u.data[int(at)*u.Sector:][:int(n)*u.Sector]
	if u.cache != nil && w.cdb[0] != 0x88 {
		u.cache.written(w.cdb, part, u.Sector)
	}
	switch {
	case w.cdb[0] == 0x88:
		return append([]byte(nil), part...), good, nil
	case w.cdb[0] == 0x8a && len(w.data) == len(part):
		overwrite(part, w.data)
	case w.cdb[0] == 0x93 && len(w.data) == u.Sector:
		for len(part) > 0 {
			overwrite(part[:u.Sector], w.data)
			part = part[u.Sector:]
		}
	default:
		return nil, check, sense(5, 0x2400)
	}
	return nil, good, nil
}

// overwrite copies only the pages that differ. So zeroes take no memory in a unit that is mapped on demand.
func overwrite(to, from []byte) {
	const pageSize = 4096
	for page := range slices.Chunk(from, pageSize) {
		if !bytes.Equal(to[:len(page)], page) {
			copy(to, page)
		}
		to = to[len(page):]
	}
}

// compare writes a sector if it is as it should be.
func (u *Unit) compare(w *command) ([]byte, byte, []byte) {
	at := binary.BigEndian.Uint64(w.cdb[2:])
	if at >= uint64(len(u.data)/u.Sector) {
		return nil, check, sense(5, 0x2100)
	}
	if w.cdb[13] != 1 || len(w.data) != 2*u.Sector {
		return nil, check, sense(5, 0x2400)
	}
	part := u.data[int(at)*u.Sector:][:u.Sector]
	if !bytes.Equal(part, w.data[:u.Sector]) {
		return nil, check, sense(14, 0x1d00)
	}
	copy(part, w.data[u.Sector:])
	return nil, good, nil
}

// groups reports the states of the portals' groups.
func (t *Target) groups() []byte {
	t.mu.Lock()
	defer t.mu.Unlock()
	b := make([]byte, 4)
	for i := range max(len(t.listeners), len(t.states)) {
		state := byte(0)
		if i < len(t.states) {
			state = t.states[i]
		}
		b = append(b, state, 0x0f, 0, byte(i+1), 0, 0, 0, 1, 0, 0, 0, byte(i+1))
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return b
}

// fill fills unmapped sectors with garbage.
func (u *Unit) fill(at uint64, n uint32, with byte) ([]byte, byte, []byte) {
	if all := uint64(len(u.data) / u.Sector); at > all || uint64(n) > all-at || n > 100 {
		return nil, check, sense(5, 0x2100)
	}
	part := u.data[int(at)*u.Sector:][:int(n)*u.Sector]
	for i := range part {
		part[i] = with
	}
	return nil, good, nil
}
