package vsock

import "encoding/binary"

// HostCID is the node's address, as the guest's programs use it.
const HostCID = 2

// headerSize is the size of the header before each packet (section 5.10.6 "Device Operation").
const headerSize = 44

// operation is a packet's type.
type operation uint16

const (
	opRequest       operation = 1
	opResponse      operation = 2
	opReset         operation = 3
	opShutdown      operation = 4
	opData          operation = 5
	opCreditUpdate  operation = 6
	opCreditRequest operation = 7

	typeStream = 1

	flagNoReceive = 1 // of opShutdown
	flagNoSend    = 2
	flagBoth      = flagNoReceive | flagNoSend
)

// header is a packet without its data. Whoever sends tells how much it can take
// (alloc) and how much of it was read (forwarded).
type header struct {
	fromCID, toCID   uint64
	from, to         uint32 // ports
	size             uint32
	kind             uint16
	op               operation
	flags            uint32
	alloc, forwarded uint32
}

func decode(p []byte) header {
	le := binary.LittleEndian
	return header{
		fromCID: le.Uint64(p), toCID: le.Uint64(p[8:]), from: le.Uint32(p[16:]), to: le.Uint32(p[20:]),
		size: le.Uint32(p[24:]), kind: le.Uint16(p[28:]), op: operation(le.Uint16(p[30:])), flags: le.Uint32(p[32:]),
		alloc: le.Uint32(p[36:]), forwarded: le.Uint32(p[40:]),
	}
}

func (h *header) encode(p *[headerSize]byte) {
	le := binary.LittleEndian
	le.PutUint64(p[:], h.fromCID)
	le.PutUint64(p[8:], h.toCID)
	le.PutUint32(p[16:], h.from)
	le.PutUint32(p[20:], h.to)
	le.PutUint32(p[24:], h.size)
	le.PutUint16(p[28:], h.kind)
	le.PutUint16(p[30:], uint16(h.op))
	le.PutUint32(p[32:], h.flags)
	le.PutUint32(p[36:], h.alloc)
	le.PutUint32(p[40:], h.forwarded)
}
