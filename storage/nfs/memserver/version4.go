package memserver

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"slices"
	"time"

	"ringo/storage/nfs/xdr"
)

const (
	errOpIllegal    status = 10044
	errNotInSession status = 10071
	errBadStateID   status = 10025
)

// compound is a request of version 4.
type compound struct {
	*call
	minor, count   uint32
	client         *client // after SEQUENCE
	done           func()
	current, saved *inode
}

func (k *call) compound() {
	c := &compound{call: k, done: func() {}}
	defer func() { c.done() }()
	tag := c.in.Opaque(1024)
	c.minor, c.count = c.in.Uint32(), c.in.Uint32()
	c.out.Uint32(ok)
	c.out.Opaque(tag)
	c.out.Uint32(0)
	atCount, st := len(c.out)-4, ok
	if c.minor != 1 && (c.minor != 2 || c.o.No42) {
		st = errMinorVers
	}
	for i := uint32(1); i <= c.count && st == ok && c.in.Err() == nil; i++ {
		code := c.in.Uint32()
		c.out.Uint32(code, ok)
		results := len(c.out)
		if st = c.operation(code); st != ok {
			c.out = c.out[:results-4]
			c.out.Uint32(st)
		}
		binary.BigEndian.PutUint32(c.out[atCount:], i)
	}
	binary.BigEndian.PutUint32(c.out, st)
}

func (c *compound) operation(code uint32) (st status) {
	if c.o.Fail != nil {
		if st = c.o.Fail(code); st != ok {
			return st
		}
	}
	switch code {
	case 42:
		return c.exchangeID()
	case 43:
		return c.createSession()
	case 44:
		return c.destroySession()
	case 53:
		return c.sequence()
	case 57:
		return c.destroyClient()
	}
	switch {
	case c.client == nil:
		return errNotInSession
	case code == 58:
		return c.reclaimComplete()
	case code == 22: // PUTFH
		c.current, st = c.resolve(c.in.Opaque(128))
		return st
	case code == 24: // PUTROOTFH
		c.current = c.at(c.o.Root4)
		if !c.visible(c.current) {
			return errNoEnt
		}
		return ok
	case c.current == nil:
		return errNoHandle
	}
	return c.onFile(code, c.current)
}

func (c *compound) changeInfo() { c.out.Uint32(0, 0, 0, 0, 0) }

func (c *compound) onFile(code uint32, n *inode) (st status) {
	switch code {
	case 3: // ACCESS
		asked := c.in.Uint32()
		c.out.Uint32(asked)
		if mayChange(n) != ok {
			asked &^= 4 | 8 | 16
		}
		c.out.Uint32(asked)
	case 4: // CLOSE
		c.in.Uint32()
		if state := c.in.Fixed(16); !bytes.Equal(state, stateOf(n)) {
			return errBadStateID
		}
		c.client.opens--
		c.out.Fixed(make([]byte, 16))
	case 5: // COMMIT
		c.in.Fixed(12)
		st = c.commit(n)
		c.out.Uint64(c.verifier)
	case 6: // CREATE
		c.in.Require(c.in.Uint32() == 2)
		name := c.in.String(255)
		c.newAttrs()
		c.current, st = c.create(n, name, true)
		c.changeInfo()
		c.out.Uint32(0)
	case 9: // GETATTR
		c.attrs(n, c.bitmap())
	case 10: // GETFH
		c.out.Opaque(c.handle(n))
	case 11: // LINK
		c.changeInfo()
		return c.link(c.saved, n, c.in.String(255))
	case 15: // LOOKUP
		c.current, st = c.lookup(n, c.in.String(255))
	case 18:
		return c.open(n)
	case 26:
		return c.readDir(n)
	case 28: // REMOVE
		c.changeInfo()
		return c.remove(n, c.in.String(255))
	case 29: // RENAME
		c.changeInfo()
		c.changeInfo()
		return c.rename(c.saved, c.in.String(255), n, c.in.String(255))
	case 32: // SAVEFH
		c.saved = n
	case 25, 34, 38, 62:
		return c.withState(code, n)
	default:
		return errOpIllegal
	}
	return st
}

// withState executes the operations that take a state ID.
func (c *compound) withState(code uint32, n *inode) status {
	state := c.in.Fixed(16)
	bypass := code == 25 && bytes.Count(state, []byte{255}) == 16
	switch {
	case !bypass && bytes.Count(state, []byte{0}) != 16:
		return errBadStateID
	case !bypass && time.Now().Before(c.graceEnd):
		return errGrace
	}
	switch code {
	case 25: // READ
		data, end, st := c.read(n, c.in.Uint64(), int(c.in.Uint32()))
		c.out.Bool(end)
		c.out.Opaque(data)
		return st
	case 34: // SETATTR
		attrs, values := c.newAttrs()
		c.in.Require(slices.Equal(attrs, []int{4}))
		c.out.Uint32(1, 1<<4)
		return c.truncate(n, values.Uint64())
	case 38: // WRITE
		offset, stable := c.in.Uint64(), c.in.Uint32()
		count, st := c.write(n, offset, c.in.Opaque(c.transfer()), stable != 0)
		c.out.Uint32(uint32(count), stable)
		c.out.Uint64(c.verifier)
		return st
	}
	if c.minor < 2 {
		return errOpIllegal
	}
	st := mayChange(n)
	offset, length := c.in.Uint64(), c.in.Uint64()
	if st == ok {
		c.deallocate(n, offset, length)
	}
	return st
}

func stateOf(n *inode) []byte {
	return binary.BigEndian.AppendUint64([]byte{0, 0, 0, 1, 0, 0, 0, 0}, n.id)
}

func (c *compound) open(dir *inode) (st status) {
	c.in.Fixed(20) // sequence, access, deny, client
	c.in.Opaque(1024)
	c.in.Require(c.in.Uint64() == 1<<32|1) // OPEN4_CREATE, GUARDED4
	c.newAttrs()
	c.in.Require(c.in.Uint32() == 0) // CLAIM_NULL
	if !c.client.reclaimed || time.Now().Before(c.graceEnd) {
		return errGrace
	}
	if c.current, st = c.create(dir, c.in.String(255), false); st != ok {
		return st
	}
	c.client.opens++
	c.out.Fixed(stateOf(c.current))
	c.changeInfo()
	c.out.Uint32(4, 2, 0, 2, 3, 0) // flags, the mode is set, no delegation as none is wanted
	return ok
}

func (c *compound) readDir(dir *inode) status {
	cookie := c.in.Uint64()
	_ = c.in.Uint64()
	_ = c.in.Uint32()
	size := c.in.Uint32()
	attrs := c.bitmap()
	if dir.entries == nil {
		return errNotDir
	}
	page, end := c.page(dir, cookie, size)
	c.out.Uint64(0)
	for _, e := range page {
		c.out.Bool(true)
		c.out.Uint64(e.cookie)
		c.out.String(e.name)
		c.attrs(e.inode, attrs)
	}
	c.out.Bool(false)
	c.out.Bool(end)
	return ok
}

// bitmap reads the numbers of attributes.
func (c *compound) bitmap() (numbers []int) {
	for word := range c.in.Count(3) {
		for bit, bits := 0, c.in.Uint32(); bit < 32; bit++ {
			if bits>>bit&1 != 0 {
				numbers = append(numbers, 32*word+bit)
			}
		}
	}
	return numbers
}

func (c *compound) newAttrs() ([]int, *xdr.Decoder) {
	return c.bitmap(), new(xdr.NewDecoder(c.in.Opaque(1024)))
}

// attrs appends an fattr4 with the numbers of RFC 8881, sections 5.6 and 5.7.
func (c *compound) attrs(n *inode, numbers []int) {
	var words [3]uint32
	var values xdr.Encoder
	hypers := map[int]uint64{
		4: n.size, 20: n.id, 27: cmp.Or(c.o.MaxFile, 1<<62), 30: uint64(c.transfer()), 31: uint64(c.transfer()), 42: c.free(), 43: c.free(), 44: c.capacity(),
	}
	for _, number := range numbers {
		hyper, isHyper := hypers[number]
		switch {
		case isHyper:
			values.Uint64(hyper)
		case number == 1:
			values.Uint32(n.kind())
		case number == 11:
			values.Uint32(ok)
		case number == 53:
			values.Uint64(uint64(n.modified.Unix()))
			values.Uint32(uint32(n.modified.Nanosecond()))
		default:
			continue
		}
		words[number/32] |= 1 << (number % 32)
	}
	c.out.Uint32(3, words[0], words[1], words[2])
	c.out.Opaque(values)
}
