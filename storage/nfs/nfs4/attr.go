package nfs4

import (
	"context"
	"time"

	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/xdr"
)

// The attributes, as bits of the first two words of a bitmap.
const (
	attrType         = 1 << 1
	attrSize         = 1 << 4
	attrReadError    = 1 << 11
	attrFileID       = 1 << 20
	attrMaxRead      = 1 << 30
	attrMaxWrite     = 1 << 31
	attrMode         = 1 << 33
	attrSpaceAvail   = 1 << 42
	attrSpaceTotal   = 1 << 44
	attrTimeModified = 1 << 53

	fileAttrs = attrType | attrSize | attrFileID | attrTimeModified
	maxAttrs  = 256 // bytes
	maxBitmap = 8   // words
)

// attrs has a field for each attribute that this client ever asks for. An attribute that the server lacks stays zero.
type attrs struct {
	proto.Attr
	maxRead, maxWrite, spaceAvail, spaceTotal uint64
}

func putBitmap(args *xdr.Encoder, mask uint64) { args.Uint32(2, uint32(mask), uint32(mask>>32)) }

// putMode appends an fattr4 that sets only the mode.
func putMode(args *xdr.Encoder, mode uint32) {
	putBitmap(args, attrMode)
	args.Uint32(4, mode)
}

func decodeBitmap(d *xdr.Decoder) (mask uint64) {
	for i := range d.Count(maxBitmap) {
		word := uint64(d.Uint32())
		d.Require(i < 2 || word == 0)
		mask |= word << (32 * i)
	}
	return mask
}

// decodeAttrs reads an fattr4. It fails the decoder if the server has sent an attribute that was not asked for.
func decodeAttrs(d *xdr.Decoder, asked uint64) (a attrs) {
	mask := decodeBitmap(d)
	v := xdr.NewDecoder(d.Opaque(maxAttrs))
	hyper := func(bit uint64, to *uint64) {
		if mask&bit != 0 {
			*to = v.Uint64()
		}
	}
	if mask&attrType != 0 {
		a.Type = proto.Type(v.Uint32())
	}
	hyper(attrSize, &a.Size)
	if mask&attrReadError != 0 {
		v.Uint32() // with an error the entry has no type
	}
	hyper(attrFileID, &a.FileID)
	hyper(attrMaxRead, &a.maxRead)
	hyper(attrMaxWrite, &a.maxWrite)
	hyper(attrSpaceAvail, &a.spaceAvail)
	hyper(attrSpaceTotal, &a.spaceTotal)
	if mask&attrTimeModified != 0 {
		a.Modified = time.Unix(int64(v.Uint64()), int64(v.Uint32()))
	}
	d.Require(v.Err() == nil && mask&^asked == 0 && int64(a.Size) >= 0)
	return a
}

func (s *Session) getAttrs(ctx context.Context, file proto.Handle, mask uint64) (attrs, error) {
	c := s.begin(file)
	putBitmap(c.op(opGetAttr), mask)
	d, err := s.do(ctx, c, nil)
	if err != nil {
		return attrs{}, err
	}
	expect(d, opPutFH, opGetAttr)
	a := decodeAttrs(d, mask)
	return a, d.Err()
}

// Attr implements proto.Client.
func (s *Session) Attr(ctx context.Context, file proto.Handle) (proto.Attr, error) {
	a, err := s.getAttrs(ctx, file, fileAttrs)
	return a.Attr, err
}

// Space implements proto.Client.
func (s *Session) Space(ctx context.Context, file proto.Handle) (total, free uint64, err error) {
	_, total, free, err = s.AttrAndSpace(ctx, file)
	return total, free, err
}

// AttrAndSpace returns a file's attributes and the space of its file system, with one request.
func (s *Session) AttrAndSpace(ctx context.Context, file proto.Handle) (attr proto.Attr, total, free uint64, err error) {
	a, err := s.getAttrs(ctx, file, fileAttrs|attrSpaceAvail|attrSpaceTotal)
	return a.Attr, a.spaceTotal, min(a.spaceAvail, a.spaceTotal), err
}

// MaxTransfer returns the most bytes that one READ or WRITE can transfer. The result is a multiple of 4096.
func (s *Session) MaxTransfer(ctx context.Context, file proto.Handle) (int, error) {
	a, err := s.getAttrs(ctx, file, attrMaxRead|attrMaxWrite)
	n := uint64(s.maxMessage - overhead)
	for _, limit := range []uint64{a.maxRead, a.maxWrite} {
		if limit != 0 {
			n = min(n, limit)
		}
	}
	return int(max(n&^4095, 4096)), err
}

// Chunk implements proto.Client.
func (s *Session) Chunk(ctx context.Context, file proto.Handle) (int, error) {
	n, err := s.MaxTransfer(ctx, file)
	return min(n, proto.MaxChunk), err
}

// Truncate sets the size of a file.
func (s *Session) Truncate(ctx context.Context, file proto.Handle, size uint64) error {
	c := s.begin(file)
	args := c.op(opSetAttr)
	args.Fixed(anonymous[:])
	putBitmap(args, attrSize)
	args.Uint32(8)
	args.Uint64(size)
	return s.Do(ctx, c)
}

// Writable reports whether this client may add entries to a directory.
func (s *Session) Writable(ctx context.Context, dir proto.Handle) (bool, error) {
	const extend = 8
	c := s.begin(dir)
	c.op(opAccess).Uint32(extend)
	d, err := s.do(ctx, c, nil)
	if err != nil {
		return false, err
	}
	expect(d, opPutFH, opAccess)
	d.Uint32() // the access bits that the server can check
	return d.Uint32()&extend != 0, d.Err()
}
