package nfs4

import (
	"encoding/binary"

	"ringo/storage/nfs/proto"
	"ringo/storage/nfs/rpc"
	"ringo/storage/nfs/xdr"
)

// The operations.
const (
	opAccess          = 3
	opClose           = 4
	opCommit          = 5
	opCreate          = 6
	opGetAttr         = 9
	opGetFH           = 10
	opLink            = 11
	opLookup          = 15
	opOpen            = 18
	opPutFH           = 22
	opPutRootFH       = 24
	opRead            = 25
	opReadDir         = 26
	opRemove          = 28
	opRename          = 29
	opSaveFH          = 32
	opSetAttr         = 34
	opWrite           = 38
	opExchangeID      = 42
	opCreateSession   = 43
	opDestroySession  = 44
	opSequence        = 53
	opDestroyClientID = 57
	opReclaimComplete = 58
	opDeallocate      = 62
)

// Offsets in the arguments: the number of operations, and the sequence and slot IDs of SEQUENCE.
const atCount, atSequence = 8, 32

// The stability of a write.
const unstable, fileSync = 0, 2

// Compound is a COMPOUND request. It may be reused when its Handler has been called.
type Compound struct {
	// Handler gets the results that follow the result of SEQUENCE. If an operation fails, Handler.Failed gets its
	// status.
	Handler rpc.Handler
	// Urgent puts the request ahead of the others that wait for a slot.
	Urgent bool

	call    rpc.Call
	session *Session
	slot    int
	next    *Compound // in the list of requests that wait for a slot
}

// reset begins a request without a tag.
func (c *Compound) reset(minor uint32) {
	c.call.Procedure = rpc.Procedure{Program: proto.Program, Version: 4, Number: 1}
	c.call.Args, c.call.Data = c.call.Args[:0], nil
	c.call.Args.Uint32(0, minor, 0)
}

// op begins an operation, and returns the encoder for its arguments.
func (c *Compound) op(code uint32) *xdr.Encoder {
	count := c.call.Args[atCount:]
	binary.BigEndian.PutUint32(count, binary.BigEndian.Uint32(count)+1)
	c.call.Args.Uint32(code)
	return &c.call.Args
}

// PutFH selects the file for the next operations.
func (c *Compound) PutFH(file proto.Handle) { c.op(opPutFH).String(string(file)) }

// The special state IDs of RFC 8881. anonymous serves for I/O on a file that the client has not opened. With bypass,
// Linux serves reads during its grace period too.
var (
	anonymous [16]byte
	bypass    = [16]byte{255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255, 255}
)

func (c *Compound) io(code uint32, state *[16]byte, offset uint64) *xdr.Encoder {
	args := c.op(code)
	args.Fixed(state[:])
	args.Uint64(offset)
	return args
}

// Read adds a READ.
func (c *Compound) Read(offset uint64, n int) { c.io(opRead, &anonymous, offset).Uint32(uint32(n)) }

// Write ends the request with a WRITE of the n bytes in pieces, which are not copied.
func (c *Compound) Write(offset uint64, pieces [][]byte, n int, stable bool) {
	c.io(opWrite, &anonymous, offset).Uint32(stability(stable), uint32(n))
	c.call.Data = pieces
}

// WriteCopy adds a WRITE.
func (c *Compound) WriteCopy(offset uint64, p []byte, stable bool) {
	args := c.io(opWrite, &anonymous, offset)
	args.Uint32(stability(stable))
	args.Opaque(p)
}

func stability(stable bool) uint32 {
	if stable {
		return fileSync
	}
	return unstable
}

// Commit adds a COMMIT of the whole file.
func (c *Compound) Commit() { c.op(opCommit).Uint32(0, 0, 0) }

// Deallocate adds a DEALLOCATE, which needs version 4.2.
func (c *Compound) Deallocate(offset, n uint64) { c.io(opDeallocate, &anonymous, offset).Uint64(n) }

// expect skips the opcode and the status of each successful result. Only the last of these results may have a body.
func expect(d *xdr.Decoder, codes ...uint32) {
	for _, code := range codes {
		d.Require(d.Uint64() == uint64(code)<<32)
	}
}

// ReadResult decodes the results of PutFH and Read. n bytes of data follow in the record.
func ReadResult(r *rpc.Record, asked int) (n int, end bool, err error) {
	d, err := r.Decode(24)
	if err != nil {
		return 0, false, err
	}
	expect(&d, opPutFH, opRead)
	end, n = d.Bool(), d.Count(asked)
	return n, end, d.Err()
}

// WriteResult decodes the results of PutFH and Write.
func WriteResult(r *rpc.Record, asked int) (proto.Written, error) {
	d, err := r.Decode(32)
	if err != nil {
		return proto.Written{}, err
	}
	return written(&d, asked)
}

func written(d *xdr.Decoder, asked int) (proto.Written, error) {
	expect(d, opPutFH, opWrite)
	w := proto.Written{Count: d.Count(asked), Stable: d.Uint32() != unstable, Verifier: d.Uint64()}
	return w, d.Err()
}

// CommitResult decodes the results of PutFH and Commit.
func CommitResult(r *rpc.Record) (verifier uint64, err error) {
	d, err := r.Decode(24)
	if err != nil {
		return 0, err
	}
	return committed(&d)
}

func committed(d *xdr.Decoder) (verifier uint64, err error) {
	expect(d, opPutFH, opCommit)
	verifier = d.Uint64()
	return verifier, d.Err()
}
