package wire

import (
	"encoding/binary"
	"errors"
	"time"
	"unicode/utf16"

	"ringo/storage/smb/ntlm"
)

var le = binary.LittleEndian

// ErrMalformed says that an answer breaks the protocol.
var ErrMalformed = errors.New("the SMB server's answer is malformed")

// Short names of the sizes of fields.
type (
	u8  = uint8
	u16 = uint16
	u32 = uint32
	u64 = uint64
)

// Pack joins integers of fixed size and byte slices, in little-endian order.
func Pack(fields ...any) (b []byte) {
	for _, f := range fields {
		var err error
		if b, err = binary.Append(b, le, f); err != nil {
			panic(err)
		}
	}
	return b
}

// part returns a range of b whose offset and length come from the server, or fails if the range is out of bounds.
func part[O, L u8 | u16 | u32](b []byte, offset O, length L) ([]byte, error) {
	if length == 0 {
		return nil, nil
	}
	if u64(offset)+u64(length) > u64(len(b)) {
		return nil, ErrMalformed
	}
	return b[offset:][:length], nil
}

// UTF16 encodes a name.
func UTF16(text string) []byte { return ntlm.UTF16(text) }

// Text decodes UTF-16.
func Text(b []byte) string {
	units := make([]u16, len(b)/2)
	for i := range units {
		units[i] = le.Uint16(b[2*i:])
	}
	return string(utf16.Decode(units))
}

// A FILETIME counts 100 ns since 1601.
const ticksPerSecond, secondsTo1970 = 10_000_000, 11_644_473_600

func timeOf(ticks u64) time.Time {
	return time.Unix(int64(ticks/ticksPerSecond)-secondsTo1970, int64(ticks%ticksPerSecond)*100)
}

func ticksOf(t time.Time) u64 { return u64(t.Unix()+secondsTo1970) * ticksPerSecond }
