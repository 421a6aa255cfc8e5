package snapshot

import (
	"encoding/binary"
	"fmt"
	"slices"
)

// Encoder collects the fields of one state. It is deterministic: the same
// calls give the same bytes. The first error sticks and is returned by Payload;
// calls after it have no effect, so a Save need not check each field.
type Encoder struct {
	schema Schema
	buf    []byte
	groups []string
	err    error
}

// NewEncoder makes an empty Encoder for a state of that schema; the schema
// appears in errors only, the Writer stores it.
func NewEncoder(s Schema) *Encoder { return &Encoder{schema: s} }

// Reset empties the Encoder, and reuses the memory of its Payload.
func (e *Encoder) Reset() { e.buf, e.groups, e.err = e.buf[:0], e.groups[:0], nil }

// Uint8 adds an 8-bit field.
func (e *Encoder) Uint8(name string, v uint8) { e.field(kindUint8, name, uint64(v), 1) }

// Uint16 adds a 16-bit field.
func (e *Encoder) Uint16(name string, v uint16) { e.field(kindUint16, name, uint64(v), 2) }

// Uint32 adds a 32-bit field.
func (e *Encoder) Uint32(name string, v uint32) { e.field(kindUint32, name, uint64(v), 4) }

// Uint64 adds a 64-bit field.
func (e *Encoder) Uint64(name string, v uint64) { e.field(kindUint64, name, v, 8) }

// Int64 adds a signed field; it travels as its two's complement.
func (e *Encoder) Int64(name string, v int64) { e.Uint64(name, uint64(v)) }

// Bool adds a truth value.
func (e *Encoder) Bool(name string, v bool) {
	var b uint64
	if v {
		b = 1
	}
	e.field(kindBool, name, b, 1)
}

// Bytes adds a byte string.
func (e *Encoder) Bytes(name string, p []byte) { copy(e.list(kindBytes, name, len(p), 1), p) }

// String adds a text.
func (e *Encoder) String(name, s string) { e.Bytes(name, []byte(s)) }

// Uint32s adds a list of 32-bit numbers.
func (e *Encoder) Uint32s(name string, v []uint32) {
	for i, p := 0, e.list(kindUint32s, name, len(v), 4); 4*i < len(p); i++ {
		binary.LittleEndian.PutUint32(p[4*i:], v[i])
	}
}

// Uint64s adds a list of 64-bit numbers.
func (e *Encoder) Uint64s(name string, v []uint64) {
	for i, p := 0, e.list(kindUint64s, name, len(v), 8); 8*i < len(p); i++ {
		binary.LittleEndian.PutUint64(p[8*i:], v[i])
	}
}

// Begin starts a group of fields; End ends it. Groups nest.
func (e *Encoder) Begin(name string) {
	if len(e.groups) >= maxDepth {
		e.fail(name, fmt.Errorf("%w: groups nest deeper than %d", ErrTooLarge, maxDepth))
		return
	}
	e.field(kindBegin, name, 0, 0)
	e.groups = append(e.groups, name)
}

// End ends the group that Begin started last.
func (e *Encoder) End() {
	n := len(e.groups)
	if n == 0 {
		e.fail("", fmt.Errorf("%w: End without Begin", ErrField))
		return
	}
	name := e.groups[n-1]
	e.groups = e.groups[:n-1]
	e.field(kindEnd, name, 0, 0)
}

// Payload is the encoded state. It fails if a call
// before it failed, or if a group is still open.
func (e *Encoder) Payload() ([]byte, error) {
	if e.err == nil && len(e.groups) != 0 {
		e.fail(e.groups[len(e.groups)-1], fmt.Errorf("%w: group was not ended", ErrField))
	}
	if e.err != nil {
		return nil, e.err
	}
	return e.buf, nil
}

// Err is the first error so far.
func (e *Encoder) Err() error { return e.err }

// field adds a field with the low size bytes of v.
func (e *Encoder) field(k kind, name string, v uint64, size int) {
	at, n := len(e.buf), 2+len(name)
	if uint(len(name)-1) >= MaxName || at+n+8 > min(cap(e.buf), MaxPayload) {
		if len(name) == 0 || len(name) > MaxName {
			e.fail(name, fmt.Errorf("%w: a name has 1 to %d bytes, not %d", ErrField, MaxName, len(name)))
		}
		if !e.fits(name, n+size) {
			return
		}
		e.buf = slices.Grow(e.buf, n+8)
	}
	p := e.buf[at : at+n+8]
	e.buf = e.buf[:at+n+size]
	p[0], p[1] = byte(k), byte(len(name))
	binary.LittleEndian.PutUint64(p[n:], v)
	copy(p[2:], name)
}

// list adds a field of count elements, and returns the room for them; nil after an error.
func (e *Encoder) list(k kind, name string, count, size int) []byte {
	e.field(k, name, uint64(count), 4)
	at, n := len(e.buf), count*size
	if !e.fits(name, n) {
		return nil
	}
	e.buf = slices.Grow(e.buf, n)[:at+n]
	return e.buf[at:]
}

// fits refuses a value before it is encoded, so that a huge one costs nothing.
func (e *Encoder) fits(name string, n int) bool {
	if e.err == nil && len(e.buf)+n > MaxPayload {
		e.fail(name, fmt.Errorf("%w: the state would pass %d bytes", ErrTooLarge, MaxPayload))
	}
	return e.err == nil
}

func (e *Encoder) fail(name string, err error) {
	if e.err == nil {
		e.err = fmt.Errorf("save %s: field %q: %w", e.schema, name, err)
	}
}
