package memserver

import "cmp"

// mountService implements the MOUNT protocol (RFC 1813, appendix I).
func (c *call) mountService(procedure uint32) {
	const mnt, export, authSys, kerberos = 1, 5, 1, 390003
	switch procedure {
	case mnt:
		n := c.at(c.in.String(1024))
		if n == nil || n.export == nil || !c.visible(n) {
			c.out.Uint32(errAccess)
			return
		}
		c.out.Uint32(ok)
		c.out.Opaque(c.handle(n))
		if n.export.Kerberos {
			c.out.Uint32(1, kerberos)
		} else {
			c.out.Uint32(1, authSys)
		}
	case export:
		for _, e := range c.o.Exports {
			c.out.Bool(true)
			c.out.String(e.Path)
			if e.Others {
				c.out.Bool(true)
				c.out.String("192.0.2.0/24")
			}
			c.out.Bool(false)
		}
		c.out.Bool(false)
	}
}

func (c *call) version3(procedure uint32) {
	if procedure == 0 {
		return
	}
	c.out.Uint32(ok)
	n, st := c.resolve(c.in.Opaque(64))
	if st == ok {
		st = c.procedure3(procedure, n)
	}
	if st != ok {
		c.out = c.out[:0]
		c.out.Uint32(st, 0, 0, 0, 0) // no attributes
	}
}

// attr3 appends an fattr3.
func (c *call) attr3(n *inode) {
	c.out.Uint32(n.kind(), 0o700, uint32(n.links), 0, 0)
	for _, v := range []uint64{n.size, uint64(len(n.pages)) * pageSize, 0, 1, n.id} {
		c.out.Uint64(v)
	}
	c.out.Uint32(1, 0, uint32(n.modified.Unix()), uint32(n.modified.Nanosecond()), 1, 0)
}

// postOp appends a post_op_attr.
func (c *call) postOp(n *inode) {
	c.out.Bool(true)
	c.attr3(n)
}

// wcc appends a wcc_data.
func (c *call) wcc(n *inode) {
	c.out.Uint32(1, 0, 0, 1, 0, 1, 0)
	c.postOp(n)
}

// skipSattr3 skips a sattr3.
func (c *call) skipSattr3() {
	for _, size := range []int{4, 4, 4, 8} {
		if c.in.Bool() {
			c.in.Fixed(size)
		}
	}
	for range 2 {
		if c.in.Uint32() == 2 {
			c.in.Fixed(8)
		}
	}
}

func (c *call) procedure3(procedure uint32, n *inode) status {
	switch procedure {
	case 1: // GETATTR
		c.attr3(n)
	case 3: // LOOKUP
		found, st := c.lookup(n, c.in.String(255))
		if st != ok {
			return st
		}
		c.out.Opaque(c.handle(found))
		c.postOp(found)
		c.postOp(n)
	case 6: // READ
		data, end, st := c.read(n, c.in.Uint64(), int(c.in.Uint32()))
		c.postOp(n)
		c.out.Uint32(uint32(len(data)))
		c.out.Bool(end)
		c.out.Opaque(data)
		return st
	case 7: // WRITE
		offset, _, stable := c.in.Uint64(), c.in.Uint32(), c.in.Uint32()
		count, st := c.write(n, offset, c.in.Opaque(c.transfer()), stable != 0)
		c.wcc(n)
		c.out.Uint32(uint32(count), stable)
		c.out.Uint64(c.verifier)
		return st
	case 8, 9: // CREATE, MKDIR
		name := c.in.String(255)
		c.in.Require(procedure == 9 || c.in.Uint32() == 1) // GUARDED
		c.skipSattr3()
		made, st := c.create(n, name, procedure == 9)
		if st != ok {
			return st
		}
		c.out.Bool(true)
		c.out.Opaque(c.handle(made))
		c.postOp(made)
		c.wcc(n)
	case 12, 13: // REMOVE, RMDIR
		name := c.in.String(255)
		if found := n.entries[name]; found != nil && (found.entries != nil) != (procedure == 13) {
			return errInval
		}
		c.wcc(n)
		return c.remove(n, name)
	case 14: // RENAME
		name := c.in.String(255)
		to, st := c.resolve(c.in.Opaque(64))
		if st != ok {
			return st
		}
		c.wcc(n)
		c.wcc(to)
		return c.rename(n, name, to, c.in.String(255))
	case 15: // LINK
		to, st := c.resolve(c.in.Opaque(64))
		if st != ok {
			return st
		}
		c.postOp(n)
		c.wcc(to)
		return c.link(n, to, c.in.String(255))
	case 16, 17: // READDIR, READDIRPLUS
		return c.readDir3(n, procedure == 17)
	case 18: // FSSTAT
		c.postOp(n)
		for _, v := range []uint64{c.capacity(), c.capacity(), c.free(), 1, 1, 1} {
			c.out.Uint64(v)
		}
		c.out.Uint32(0)
	case 19: // FSINFO
		most := uint32(c.transfer())
		c.postOp(n)
		c.out.Uint32(most, most, pageSize, most, most, pageSize, pageSize)
		c.out.Uint64(cmp.Or(c.o.MaxFile, 1<<62))
		c.out.Uint32(0, 1, 0x1b)
	case 21: // COMMIT
		st := c.commit(n)
		c.wcc(n)
		c.out.Uint64(c.verifier)
		return st
	default:
		return errNotSupp
	}
	return ok
}

func (c *call) readDir3(dir *inode, plus bool) status {
	cookie, _, size := c.in.Uint64(), c.in.Uint64(), c.in.Uint32()
	switch {
	case dir.entries == nil:
		return errNotDir
	case plus && c.o.NoReadDirPlus:
		return errNotSupp
	case plus:
		size = c.in.Uint32()
	}
	page, end := c.page(dir, cookie, size-400)
	if cookie == 0 {
		page = append([]entry{{".", 1, dir}, {"..", 2, dir}}, page...)
	}
	c.postOp(dir)
	c.out.Uint64(0)
	for _, e := range page {
		c.out.Bool(true)
		c.out.Uint64(e.id)
		c.out.String(e.name)
		c.out.Uint64(e.cookie)
		if plus {
			c.postOp(e.inode)
			c.out.Bool(true)
			c.out.Opaque(c.handle(e.inode))
		}
	}
	c.out.Bool(false)
	c.out.Bool(end)
	return ok
}
