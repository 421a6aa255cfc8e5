package pdu

import (
	"encoding/binary"
	"errors"
	"slices"

	"ringo/internal/crc32c"
)

// Op is the kind of a PDU: its opcode without the bit for immediate delivery.
type Op uint8

const (
	NopOut     Op = 0x00
	Command    Op = 0x01
	TaskReq    Op = 0x02
	LoginReq   Op = 0x03
	TextReq    Op = 0x04
	DataOut    Op = 0x05
	LogoutReq  Op = 0x06
	NopIn      Op = 0x20
	Response   Op = 0x21
	TaskResp   Op = 0x22
	LoginResp  Op = 0x23
	TextResp   Op = 0x24
	DataIn     Op = 0x25
	LogoutResp Op = 0x26
	R2T        Op = 0x31
	Async      Op = 0x32
	Reject     Op = 0x3f
)

// Immediate is the bit beside the opcode for immediate delivery.
const Immediate = 0x40

// Final is the bit in the second byte of all kinds: nothing of this sequence follows.
const Final = 0x80

// NoTag stands where a PDU names no task.
const NoTag = 0xffffffff

// Offsets of the fields that most PDUs have. Each kind has more of its own.
const (
	AtLUN       = 8
	AtTask      = 16
	AtTransfer  = 20 // target transfer tag; in a command the length of its data
	AtCmdSN     = 24 // from the initiator
	AtExpStatSN = 28
	AtStatSN    = 24 // from the target
	AtExpCmdSN  = 28
	AtMaxCmdSN  = 32
	AtDataSN    = 36
	AtOffset    = 40
	AtLength    = 44 // R2T: wanted; responses: residual
)

// HeaderSize is the size of the basic header segment.
const HeaderSize = 48

// Header is the basic header segment.
type Header [HeaderSize]byte

// Op is the kind of the PDU.
func (h *Header) Op() Op { return Op(h[0] & 0x3f) }

// Word reads a field of four bytes.
func (h *Header) Word(at int) uint32 { return binary.BigEndian.Uint32(h[at:]) }

// Set writes a field of four bytes.
func (h *Header) Set(at int, v uint32) { binary.BigEndian.PutUint32(h[at:], v) }

// Length returns the length of the data segment, without padding.
func (h *Header) Length() int { return int(h[5])<<16 | int(h[6])<<8 | int(h[7]) }

// MaxLength is the longest data segment that a header can tell.
const MaxLength = 1<<24 - 1

// ErrDigest says that a PDU was changed on its way.
var ErrDigest = errors.New("an iSCSI digest is wrong: something changes data on the way")

// Digests says which parts of PDUs carry a CRC-32C.
type Digests struct{ Header, Data bool }

// Begin appends a PDU to out, with room for n bytes of data. End must follow when that is filled.
func (d Digests) Begin(out []byte, h *Header, n int) (all []byte, data Segment) {
	h[4] = 0
	h[5] = byte(n >> 16)
	h[6] = byte(n >> 8)
	h[7] = byte(n)
	out = append(out, h[:]...)
	if d.Header {
		out = binary.LittleEndian.AppendUint32(out, crc32c.Checksum(h[:]))
	}
	if n == 0 {
		return out, Segment{}
	}
	data = Segment{len(out), n}
	size := padded(n)
	if d.Data {
		size += 4
	}
	out = slices.Grow(out, size)[:len(out)+size]
	clear(out[data.At+n : data.At+padded(n)])
	return out, data
}

// Segment is the place of a PDU's data in a buffer.
type Segment struct{ At, Length int }

// In returns the data.
func (s Segment) In(out []byte) []byte { return out[s.At:][:s.Length] }

// End writes the digest of a PDU's data.
func (d Digests) End(out []byte, data Segment) {
	end := data.At + padded(data.Length)
	if d.Data && data.Length > 0 {
		binary.LittleEndian.PutUint32(out[end:], crc32c.Checksum(out[data.At:end]))
	}
}

// Append adds a whole PDU to out.
func (d Digests) Append(out []byte, h *Header, data []byte) []byte {
	out, room := d.Begin(out, h, len(data))
	copy(room.In(out), data)
	d.End(out, room)
	return out
}

func padded(n int) int { return (n + 3) &^ 3 }
