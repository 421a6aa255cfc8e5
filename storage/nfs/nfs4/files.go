package nfs4

import (
	"context"
	"fmt"

	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/xdr"
)

// changeInfo is the size of a change_info4.
const changeInfo = 20

func decodeHandle(d *xdr.Decoder) proto.Handle {
	expect(d, opGetFH)
	h := d.String(proto.MaxHandle)
	d.Require(h != "")
	return proto.Handle(h)
}

// Root returns the top of the server's name space.
func (s *Session) Root(ctx context.Context) (proto.Handle, error) {
	c := s.begin("")
	c.op(opPutRootFH)
	c.op(opGetFH)
	d, err := s.do(ctx, c, nil)
	if err != nil {
		return "", err
	}
	expect(d, opPutRootFH)
	h := decodeHandle(d)
	return h, d.Err()
}

// Lookup implements proto.Client.
func (s *Session) Lookup(ctx context.Context, dir proto.Handle, name string) (proto.Handle, proto.Attr, error) {
	c := s.begin(dir)
	c.op(opLookup).String(name)
	c.op(opGetFH)
	putBitmap(c.op(opGetAttr), fileAttrs)
	d, err := s.do(ctx, c, nil)
	if err != nil {
		return "", proto.Attr{}, err
	}
	expect(d, opPutFH, opLookup)
	h := decodeHandle(d)
	expect(d, opGetAttr)
	a := decodeAttrs(d, fileAttrs)
	return h, a.Attr, d.Err()
}

// ReadDir implements proto.Client.
func (s *Session) ReadDir(ctx context.Context, dir proto.Handle, at *proto.Cursor) (all []proto.Entry, err error) {
	const asked = fileAttrs | attrReadError
	c, size := s.begin(dir), uint32(min(proto.ListingBytes, s.maxMessage-overhead))
	args := c.op(opReadDir)
	args.Uint64(at.Cookie)
	args.Uint64(at.Verifier)
	args.Uint32(size, size)
	putBitmap(args, asked)
	d, err := s.do(ctx, c, nil)
	if err != nil {
		return nil, err
	}
	expect(d, opPutFH, opReadDir)
	for at.Verifier = d.Uint64(); d.Bool(); {
		at.Cookie = d.Uint64()
		e := proto.Entry{Name: d.String(proto.MaxName), Attr: decodeAttrs(d, asked).Attr}
		d.Require(proto.ValidName(e.Name))
		all = append(all, e)
	}
	at.End = d.Bool()
	return all, d.Err()
}

// Read implements proto.Client.
func (s *Session) Read(ctx context.Context, file proto.Handle, p []byte, offset uint64) (n int, end bool, err error) {
	c, buffer := s.begin(file), proto.ReadBuffers.Get().(*proto.ReadBuffer)
	c.io(opRead, &bypass, offset).Uint32(uint32(len(p)))
	c.Urgent = false
	d, err := s.do(ctx, c, buffer[:])
	if err != nil {
		return 0, false, err
	}
	defer proto.ReadBuffers.Put(buffer)
	expect(d, opPutFH, opRead)
	end = d.Bool()
	return copy(p, d.Opaque(len(p))), end, d.Err()
}

// Write implements proto.Client.
func (s *Session) Write(ctx context.Context, file proto.Handle, p []byte, offset uint64, stable bool) (proto.Written, error) {
	c := s.begin(file)
	c.WriteCopy(offset, p, stable)
	c.Urgent = false
	d, err := s.do(ctx, c, nil)
	if err != nil {
		return proto.Written{}, err
	}
	return written(d, len(p))
}

// Commit implements proto.Client.
func (s *Session) Commit(ctx context.Context, file proto.Handle) (uint64, error) {
	c := s.begin(file)
	c.Commit()
	d, err := s.do(ctx, c, nil)
	if err != nil {
		return 0, err
	}
	return committed(d)
}

// completeReclaim sends RECLAIM_COMPLETE, which must precede a client's first OPEN. It is sent no earlier than that:
// from then on the server remembers the client, and after a restart waits a whole grace period for it.
func (s *Session) completeReclaim(ctx context.Context) error {
	const completeAlready = proto.Status(10054)
	if s.reclaimed.Load() {
		return nil
	}
	c := s.begin("")
	c.op(opReclaimComplete).Bool(false)
	if err := s.Do(ctx, c); err != nil && err != completeAlready {
		return err
	}
	s.reclaimed.Store(true)
	return nil
}

// Create implements proto.Client.
func (s *Session) Create(ctx context.Context, dir proto.Handle, name string) (proto.Handle, error) {
	const accessWrite, wantNoDelegation, denyNone, create, guarded, claimNull = 2, 0x400, 0, 1, 1, 0
	if err := s.completeReclaim(ctx); err != nil {
		return "", err
	}
	c := s.begin(dir)
	args := c.op(opOpen)
	args.Uint32(0, accessWrite|wantNoDelegation, denyNone)
	args.Uint64(s.client)
	args.String(fmt.Sprint("open ", s.opens.Add(1)))
	args.Uint32(create, guarded)
	putMode(args, proto.FileMode)
	args.Uint32(claimNull)
	args.String(name)
	c.op(opGetFH)
	d, err := s.do(ctx, c, nil)
	if err != nil {
		return "", err
	}
	expect(d, opPutFH, opOpen)
	state := d.Fixed(len(anonymous))
	d.Fixed(changeInfo + 4)
	decodeBitmap(d)
	skipNoDelegation(d)
	h := decodeHandle(d)
	if err := d.Err(); err != nil {
		return "", err
	}
	c = s.begin(h)
	args = c.op(opClose)
	args.Uint32(0)
	args.Fixed(state)
	_ = s.Do(ctx, c) // the file exists anyway, and the end of the client closes it
	return h, nil
}

// skipNoDelegation skips an open_delegation4, which must be empty: a client without a back channel gets no delegation.
func skipNoDelegation(d *xdr.Decoder) {
	const none, noneExtended, contention, resource = 0, 3, 1, 2
	kind := d.Uint32()
	d.Require(kind == none || kind == noneExtended)
	if kind == noneExtended {
		if why := d.Uint32(); why == contention || why == resource {
			d.Bool()
		}
	}
}

// MakeDir implements proto.Client.
func (s *Session) MakeDir(ctx context.Context, dir proto.Handle, name string) error {
	c := s.begin(dir)
	args := c.op(opCreate)
	args.Uint32(uint32(proto.Directory))
	args.String(name)
	putMode(args, proto.DirMode)
	return s.Do(ctx, c)
}

// Remove implements proto.Client.
func (s *Session) Remove(ctx context.Context, dir proto.Handle, name string, _ proto.Type) error {
	c := s.begin(dir)
	c.op(opRemove).String(name)
	return s.Do(ctx, c)
}

// between begins a request that sets a saved and a current file handle, as RENAME and LINK need.
func (s *Session) between(saved, current proto.Handle) *Compound {
	c := s.begin(saved)
	c.op(opSaveFH)
	c.PutFH(current)
	return c
}

// Rename implements proto.Client.
func (s *Session) Rename(ctx context.Context, dir proto.Handle, name string, toDir proto.Handle, toName string) error {
	c := s.between(dir, toDir)
	args := c.op(opRename)
	args.String(name)
	args.String(toName)
	return s.Do(ctx, c)
}

// Link implements proto.Client.
func (s *Session) Link(ctx context.Context, file, toDir proto.Handle, toName string) error {
	c := s.between(file, toDir)
	c.op(opLink).String(toName)
	return s.Do(ctx, c)
}
