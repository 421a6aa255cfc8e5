package nfs3

import (
	"context"
	"errors"
	"time"

	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/rpc"
	"ringo/storage/nfs/xdr"
)

// The procedures.
const (
	getAttr     = 1
	lookup      = 3
	read        = 6
	write       = 7
	create      = 8
	mkDir       = 9
	remove      = 12
	rmDir       = 13
	rename      = 14
	link        = 15
	readDir     = 16
	readDirPlus = 17
	fsStat      = 18
	fsInfo      = 19
	commit      = 21
)

// Client implements proto.Client.
type Client struct{ Conn *rpc.Conn }

func procedure(number uint32) rpc.Procedure {
	return rpc.Procedure{Program: proto.Program, Version: 3, Number: number}
}

// results checks the status with which every reply begins.
func results(d *xdr.Decoder, err error) (*xdr.Decoder, error) {
	if err != nil {
		return nil, err
	}
	if err := proto.Status(d.Uint32()).Err(); err != nil {
		return nil, err
	}
	return d, d.Err()
}

func (c Client) do(ctx context.Context, number uint32, args xdr.Encoder) (*xdr.Decoder, error) {
	return results(c.Conn.Do(ctx, procedure(number), args, nil))
}

func fileArgs(file proto.Handle) (args xdr.Encoder) {
	args.String(string(file))
	return args
}

func nameArgs(dir proto.Handle, name string) xdr.Encoder {
	args := fileArgs(dir)
	args.String(name)
	return args
}

func handle(d *xdr.Decoder) proto.Handle { return proto.Handle(d.String(proto.MaxHandle)) }

// attr reads an fattr3.
func attr(d *xdr.Decoder) (a proto.Attr) {
	a.Type = proto.Type(d.Uint32())
	d.Fixed(16) // mode, links, owner, group
	a.Size = d.Uint64()
	d.Require(int64(a.Size) >= 0)
	d.Fixed(24) // space used, device, file system
	a.FileID = d.Uint64()
	d.Fixed(8) // time of access
	a.Modified = time.Unix(int64(d.Uint32()), int64(d.Uint32()))
	d.Fixed(8) // time of change
	return a
}

// optionalAttr reads a post_op_attr.
func optionalAttr(d *xdr.Decoder) proto.Attr {
	if d.Bool() {
		return attr(d)
	}
	return proto.Attr{}
}

// skipChange skips a wcc_data.
func skipChange(d *xdr.Decoder) {
	if d.Bool() {
		d.Fixed(24)
	}
	optionalAttr(d)
}

// Attr implements proto.Client.
func (c Client) Attr(ctx context.Context, file proto.Handle) (proto.Attr, error) {
	d, err := c.do(ctx, getAttr, fileArgs(file))
	if err != nil {
		return proto.Attr{}, err
	}
	a := attr(d)
	return a, d.Err()
}

// Lookup implements proto.Client.
func (c Client) Lookup(ctx context.Context, dir proto.Handle, name string) (proto.Handle, proto.Attr, error) {
	d, err := c.do(ctx, lookup, nameArgs(dir, name))
	if err != nil {
		return "", proto.Attr{}, err
	}
	h, a := handle(d), optionalAttr(d)
	if err = d.Err(); err == nil && a.Type == 0 {
		a, err = c.Attr(ctx, h)
	}
	return h, a, err
}

// ReadDir implements proto.Client.
func (c Client) ReadDir(ctx context.Context, dir proto.Handle, at *proto.Cursor) (all []proto.Entry, err error) {
	args, plus := fileArgs(dir), true
	args.Uint64(at.Cookie)
	args.Uint64(at.Verifier)
	args.Uint32(proto.ListingBytes, proto.ListingBytes)
	d, err := c.do(ctx, readDirPlus, args)
	if errors.Is(err, proto.ErrNotSupported) {
		plus = false
		d, err = c.do(ctx, readDir, args[:len(args)-4])
	}
	if err != nil {
		return nil, err
	}
	optionalAttr(d)
	for at.Verifier = d.Uint64(); d.Bool(); {
		d.Uint64() // the file's ID
		e := proto.Entry{Name: d.String(proto.MaxName)}
		at.Cookie = d.Uint64()
		if plus {
			e.Attr = optionalAttr(d)
			if d.Bool() {
				handle(d)
			}
		}
		d.Require(proto.ValidName(e.Name))
		all = append(all, e)
	}
	at.End = d.Bool()
	return all, d.Err()
}

// Chunk implements proto.Client.
func (c Client) Chunk(ctx context.Context, file proto.Handle) (int, error) {
	d, err := c.do(ctx, fsInfo, fileArgs(file))
	if err != nil {
		return 0, err
	}
	optionalAttr(d)
	maxRead := d.Uint32()
	d.Fixed(8)
	chunk := min(maxRead, d.Uint32(), proto.MaxChunk)
	d.Require(chunk >= 512)
	return int(chunk), d.Err()
}

// Read implements proto.Client.
func (c Client) Read(ctx context.Context, file proto.Handle, p []byte, offset uint64) (n int, end bool, err error) {
	args, buffer := fileArgs(file), proto.ReadBuffers.Get().(*proto.ReadBuffer)
	args.Uint64(offset)
	args.Uint32(uint32(len(p)))
	d, err := results(c.Conn.Do(ctx, procedure(read), args, buffer[:]))
	if err != nil {
		return 0, false, err
	}
	defer proto.ReadBuffers.Put(buffer)
	optionalAttr(d)
	d.Uint32() // the count, which the data repeats
	end = d.Bool()
	return copy(p, d.Opaque(len(p))), end, d.Err()
}

// Write implements proto.Client.
func (c Client) Write(ctx context.Context, file proto.Handle, p []byte, offset uint64, stable bool) (proto.Written, error) {
	const unstable, fileSync = 0, 2
	args, how := fileArgs(file), uint32(unstable)
	if stable {
		how = fileSync
	}
	args.Uint64(offset)
	args.Uint32(uint32(len(p)), how)
	args.Opaque(p)
	d, err := c.do(ctx, write, args)
	if err != nil {
		return proto.Written{}, err
	}
	skipChange(d)
	w := proto.Written{Count: d.Count(len(p)), Stable: d.Uint32() == fileSync, Verifier: d.Uint64()}
	return w, d.Err()
}

// Commit implements proto.Client.
func (c Client) Commit(ctx context.Context, file proto.Handle) (uint64, error) {
	args := fileArgs(file)
	args.Uint32(0, 0, 0) // all of the file
	d, err := c.do(ctx, commit, args)
	if err != nil {
		return 0, err
	}
	skipChange(d)
	verifier := d.Uint64()
	return verifier, d.Err()
}

// putMode appends an sattr3 that sets only the mode.
func putMode(args *xdr.Encoder, mode uint32) { args.Uint32(1, mode, 0, 0, 0, 0, 0) }

// Create implements proto.Client.
func (c Client) Create(ctx context.Context, dir proto.Handle, name string) (proto.Handle, error) {
	const guarded = 1
	args := nameArgs(dir, name)
	args.Uint32(guarded)
	putMode(&args, proto.FileMode)
	d, err := c.do(ctx, create, args)
	if err != nil {
		return "", err
	}
	if d.Bool() {
		h := handle(d)
		return h, d.Err()
	}
	h, _, err := c.Lookup(ctx, dir, name)
	return h, err
}

// MakeDir implements proto.Client.
func (c Client) MakeDir(ctx context.Context, dir proto.Handle, name string) error {
	args := nameArgs(dir, name)
	putMode(&args, proto.DirMode)
	_, err := c.do(ctx, mkDir, args)
	return err
}

// Remove implements proto.Client.
func (c Client) Remove(ctx context.Context, dir proto.Handle, name string, kind proto.Type) error {
	number := uint32(remove)
	if kind == proto.Directory {
		number = rmDir
	}
	_, err := c.do(ctx, number, nameArgs(dir, name))
	return err
}

// Rename implements proto.Client.
func (c Client) Rename(ctx context.Context, dir proto.Handle, name string, toDir proto.Handle, toName string) error {
	_, err := c.do(ctx, rename, append(nameArgs(dir, name), nameArgs(toDir, toName)...))
	return err
}

// Link implements proto.Client.
func (c Client) Link(ctx context.Context, file, toDir proto.Handle, toName string) error {
	_, err := c.do(ctx, link, append(fileArgs(file), nameArgs(toDir, toName)...))
	return err
}

// Space implements proto.Client.
func (c Client) Space(ctx context.Context, file proto.Handle) (total, free uint64, err error) {
	d, err := c.do(ctx, fsStat, fileArgs(file))
	if err != nil {
		return 0, 0, err
	}
	optionalAttr(d)
	total = d.Uint64()
	d.Uint64() // the free bytes, including the ones reserved for root
	free = d.Uint64()
	return total, min(free, total), d.Err()
}
