package pdu

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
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

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Digests says which parts of PDUs carry a CRC-32C.
type Digests struct{ Header, Data bool }

// Begin appends a PDU's header to out, and returns room for n bytes of data. End must follow when
// that is filled.
func (d Digests) Begin(out []byte, h *Header, n int) (all, room []byte) {
	h[4], h[5], h[6], h[7] = 0, byte(n>>16), byte(n>>8), byte(n)
	out = append(out, h[:]...)
	if d.Header {
		out = binary.LittleEndian.AppendUint32(out, crc32.Checksum(h[:], castagnoli))
	}
	from := len(out)
	for need := padded(n); need > 0; {
		step := min(need, len(blank))
		out = append(out, blank[:step]...)
		need -= step
	}
	return out, out[from : from+n]
}

var blank [4096]byte

// End appends the digest of the last n bytes of data.
func (d Digests) End(out []byte, n int) []byte {
	if !d.Data || n == 0 {
		return out
	}
	return binary.LittleEndian.AppendUint32(out, crc32.Checksum(out[len(out)-padded(n):], castagnoli))
}

// Append adds a whole PDU to out.
func (d Digests) Append(out []byte, h *Header, data []byte) []byte {
	out, room := d.Begin(out, h, len(data))
	copy(room, data)
	return d.End(out, len(data))
}

func padded(n int) int { return (n + 3) &^ 3 }

// Reader reads PDUs from a connection. The data is valid until the next Read.
type Reader struct {
	From    io.Reader
	Digests Digests
	Max     int // longest data segment that is taken
	buf     []byte
	tail    [4]byte
}

// Read takes the next PDU.
func (r *Reader) Read(h *Header) (data []byte, err error) {
	if _, err := io.ReadFull(r.From, h[:]); err != nil {
		return nil, err
	}
	sum := crc32.Checksum(h[:], castagnoli)
	if extra := int(h[4]) * 4; extra > 0 {
		b, err := r.take(extra)
		if err != nil {
			return nil, err
		}
		sum = crc32.Update(sum, castagnoli, b)
	}
	if r.Digests.Header {
		if err := r.check(sum); err != nil {
			return nil, fmt.Errorf("header: %w", err)
		}
	}
	n := h.Length()
	if n == 0 {
		return nil, nil
	}
	if n > r.Max {
		return nil, fmt.Errorf("a PDU of kind %#x has %d bytes of data, where %d are agreed on", uint8(h.Op()), n, r.Max)
	}
	if data, err = r.take(padded(n)); err != nil {
		return nil, err
	}
	if r.Digests.Data {
		if err := r.check(crc32.Checksum(data, castagnoli)); err != nil {
			return nil, fmt.Errorf("data: %w", err)
		}
	}
	return data[:n], nil
}

// take reads n bytes into the reader's own memory, which grows as they arrive.
func (r *Reader) take(n int) ([]byte, error) {
	for have := 0; have < n; {
		step := min(n-have, max(64<<10, len(r.buf)-have))
		if need := have + step; need > len(r.buf) {
			r.buf = append(r.buf, make([]byte, need-len(r.buf))...)
		}
		if _, err := io.ReadFull(r.From, r.buf[have:have+step]); err != nil {
			return nil, noEnd(err)
		}
		have += step
	}
	return r.buf[:n], nil
}

func (r *Reader) check(want uint32) error {
	if _, err := io.ReadFull(r.From, r.tail[:]); err != nil {
		return noEnd(err)
	}
	if binary.LittleEndian.Uint32(r.tail[:]) != want {
		return ErrDigest
	}
	return nil
}

// noEnd turns EOF inside a PDU into io.ErrUnexpectedEOF.
func noEnd(err error) error {
	if errors.Is(err, io.EOF) {
		return io.ErrUnexpectedEOF
	}
	return err
}
