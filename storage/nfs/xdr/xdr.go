package xdr

import (
	"encoding/binary"
	"errors"
)

// ErrMalformed says that a message ends early, or has a value beyond its limit.
var ErrMalformed = errors.New("the server's answer is malformed")

// Padding is the number of bytes that follow n bytes of opaque data.
func Padding(n int) int { return -n & 3 }

// Encoder is a message that grows.
type Encoder []byte

// Uint32 appends integers, enumerations or booleans.
func (e *Encoder) Uint32(values ...uint32) {
	for _, v := range values {
		*e = binary.BigEndian.AppendUint32(*e, v)
	}
}

// Uint64 appends a hyper integer.
func (e *Encoder) Uint64(v uint64) { *e = binary.BigEndian.AppendUint64(*e, v) }

// Bool appends a boolean.
func (e *Encoder) Bool(v bool) {
	*e = append(*e, 0, 0, 0, 0)
	if v {
		(*e)[len(*e)-1] = 1
	}
}

// Fixed appends opaque data without its length.
func (e *Encoder) Fixed(p []byte) {
	var zeroes [3]byte
	*e = append(append(*e, p...), zeroes[:Padding(len(p))]...)
}

// Opaque appends opaque data with its length.
func (e *Encoder) Opaque(p []byte) {
	e.Uint32(uint32(len(p)))
	e.Fixed(p)
}

// String appends a string.
func (e *Encoder) String(s string) { e.Opaque([]byte(s)) }

// Decoder reads a message. After a failure it returns zero values, so Err is checked once, at the end.
type Decoder struct {
	rest   []byte
	failed bool
}

// NewDecoder returns a decoder that reads p. The slices that it returns point into p.
func NewDecoder(p []byte) Decoder { return Decoder{rest: p} }

// Err returns ErrMalformed after a failure.
func (d *Decoder) Err() error {
	if d.failed {
		return ErrMalformed
	}
	return nil
}

// Require fails the decoder unless a condition holds.
func (d *Decoder) Require(ok bool) {
	if !ok {
		d.rest, d.failed = nil, true
	}
}

// Fixed returns opaque data of a known length.
func (d *Decoder) Fixed(n int) []byte {
	d.Require(n+Padding(n) <= len(d.rest))
	if d.failed {
		return nil
	}
	p := d.rest[:n:n]
	d.rest = d.rest[n+Padding(n):]
	return p
}

// Uint32 returns an integer or an enumeration.
func (d *Decoder) Uint32() uint32 {
	d.Require(len(d.rest) >= 4)
	if d.failed {
		return 0
	}
	v := binary.BigEndian.Uint32(d.rest)
	d.rest = d.rest[4:]
	return v
}

// Uint64 returns a hyper integer.
func (d *Decoder) Uint64() uint64 { return uint64(d.Uint32())<<32 | uint64(d.Uint32()) }

// Bool returns a boolean.
func (d *Decoder) Bool() bool { return d.Uint32() != 0 }

// Count returns a length, which may not exceed a limit.
func (d *Decoder) Count(limit int) int {
	n := d.Uint32()
	d.Require(uint64(n) <= uint64(limit))
	if d.failed {
		return 0
	}
	return int(n)
}

// Opaque returns opaque data of at most limit bytes.
func (d *Decoder) Opaque(limit int) []byte { return d.Fixed(d.Count(limit)) }

// String returns a string of at most limit bytes.
func (d *Decoder) String(limit int) string { return string(d.Opaque(limit)) }
