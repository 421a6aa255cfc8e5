package scsiproto

import "encoding/binary"

// Sense holds the fields of sense data that say why a command has failed.
type Sense struct {
	Key byte
	// Code has the additional sense code in its upper byte, and the qualifier in its lower byte.
	Code uint16
	// Deferred says that the error is an earlier command's. The command that reports it was not carried out.
	Deferred bool
}

// ASC returns the additional sense code without its qualifier.
func (s Sense) ASC() byte { return byte(s.Code >> 8) }

// ASCQ returns the qualifier of the additional sense code.
func (s Sense) ASCQ() byte { return byte(s.Code) }

// ParseSense reads sense data in the fixed or the descriptor format. It reports false for any other format, and for
// data that ends before the sense key. If the data ends after the key, the missing bytes of the code are 0.
func ParseSense(data []byte) (Sense, bool) {
	const fixed, fixedDeferred, descriptor, descriptorDeferred = 0x70, 0x71, 0x72, 0x73
	var b [14]byte
	n := copy(b[:], data)
	switch format := b[0] & 0x7f; {
	case (format == fixed || format == fixedDeferred) && n > 2:
		return Sense{Key: b[2] & 0xf, Code: binary.BigEndian.Uint16(b[12:]), Deferred: format == fixedDeferred}, true
	case (format == descriptor || format == descriptorDeferred) && n > 1:
		return Sense{Key: b[1] & 0xf, Code: binary.BigEndian.Uint16(b[2:]), Deferred: format == descriptorDeferred}, true
	}
	return Sense{}, false
}
