package dns

import (
	"bytes"
	"encoding/binary"
	"slices"
)

const (
	headerSize = 12
	maxName    = 255
	// maxDatagram is the largest message by UDP. It needs no fragments, which the node drops.
	maxDatagram = 1232

	flagAnswer, flagAuthoritative, flagRecursionDesired, flagRecursionAvailable = 0x8000, 0x0400, 0x0100, 0x0080
	opcodeBits                                                                  = 0x7800

	typeA, typePTR, typeAAAA, typeOPT, typeIXFR, typeAXFR, typeAny = 1, 12, 28, 41, 251, 252, 255
	classInternet                                                  = 1

	ttl = 10 // seconds
)

// code is the RCODE of an answer.
type code uint16

const (
	noError code = iota
	formatError
	serverFailure
	nameError
	notImplemented
	refused
	badVersion code = 16 // of EDNS; its upper bits go into the OPT record
)

var be = binary.BigEndian

// query is a message of a guest.
type query struct {
	message     []byte
	end         int      // of its question; headerSize if it has no valid one
	labels      []string // in lower case
	kind, class uint16
}

// readQuery parses a guest's message. It returns nil for a message that gets no answer. A code other than noError is
// the error to answer with.
func readQuery(b []byte) (*query, code) {
	if len(b) < headerSize || be.Uint16(b[2:])&flagAnswer != 0 {
		return nil, formatError
	}
	q := &query{message: b, end: headerSize}
	if be.Uint16(b[2:])&opcodeBits != 0 { // a forwarded update would seem to come from the node itself
		return q, notImplemented
	}
	at := headerSize
	for at < len(b) && b[at] != 0 && b[at] <= 63 && at+1+int(b[at]) <= len(b) {
		q.labels = append(q.labels, string(lower(b[at+1:at+1+int(b[at])])))
		at += 1 + int(b[at])
	}
	if be.Uint16(b[4:]) != 1 || at+5 > len(b) || b[at] != 0 || at-headerSize >= maxName {
		return q, formatError
	}
	q.end, q.kind, q.class = at+5, be.Uint16(b[at+1:]), be.Uint16(b[at+3:])
	if q.kind == typeAXFR || q.kind == typeIXFR {
		return q, refused
	}
	if opt := q.opt(); opt != nil && opt[atVersion] != 0 {
		return q, badVersion
	}
	return q, noError
}

// lower returns a copy of b with its ASCII letters in lower case.
func lower(b []byte) []byte {
	b = slices.Clone(b)
	for i, c := range b {
		if c >= 'A' && c <= 'Z' {
			b[i] = c + 'a' - 'A'
		}
	}
	return b
}

// Places in an OPT record, whose name is the root.
const (
	atSize    = 3
	atVersion = 6
	atFlags   = 7
	optSize   = 11

	flagDNSSECOK = 0x8000
)

// opt returns the query from its OPT record on, or nil if it does not use EDNS.
func (q *query) opt() []byte {
	opt := q.message[q.end:]
	if q.end == headerSize || len(opt) < optSize || opt[0] != 0 || be.Uint16(opt[1:]) != typeOPT {
		return nil
	}
	return opt
}

// limitSize lowers the size of the answer that the query's OPT record allows.
func (q *query) limitSize() {
	if opt := q.opt(); opt != nil {
		be.PutUint16(opt[atSize:], min(be.Uint16(opt[atSize:]), maxDatagram))
	}
}

// codeOf returns the RCODE in the header of an answer.
func codeOf(answer []byte) code { return code(answer[3] & 0xF) }

// isAnsweredBy reports whether b answers the query. It compares the ID and the question; an error answer may omit the
// question.
func (q *query) isAnsweredBy(b []byte, id uint16) bool {
	if len(b) < headerSize || be.Uint16(b) != id || be.Uint16(b[2:])&flagAnswer == 0 {
		return false
	}
	return be.Uint16(b[4:]) == 0 || len(b) >= q.end && bytes.Equal(lower(b[headerSize:q.end]), lower(q.message[headerSize:q.end]))
}

// answer builds an answer without records.
func (q *query) answer(c code, flags uint16) []byte { return q.appendOPT(q.begin(c, flags), c) }

// appendOPT ends an answer with an OPT record, if the query has one (RFC 6891, section 7).
func (q *query) appendOPT(b []byte, c code) []byte {
	opt := q.opt()
	if opt == nil {
		return b
	}
	be.PutUint16(b[10:], 1)
	b = append(b, 0)
	for _, word := range []uint16{typeOPT, maxDatagram, uint16(c>>4) << 8, be.Uint16(opt[atFlags:]) & flagDNSSECOK, 0} {
		b = be.AppendUint16(b, word)
	}
	return b
}

// begin builds the header and the question of an answer.
func (q *query) begin(c code, flags uint16) []byte {
	b := slices.Clone(q.message[:q.end])
	be.PutUint16(b[2:], be.Uint16(b[2:])&(opcodeBits|flagRecursionDesired)|flagAnswer|flagRecursionAvailable|flags|uint16(c&0xF))
	clear(b[4:headerSize])
	if q.end > headerSize {
		be.PutUint16(b[4:], 1)
	}
	return b
}

// record builds an authoritative answer. It contains the record only if the query asks for this type.
func (q *query) record(kind uint16, data []byte) []byte {
	const questionName = 0xC000 | headerSize
	if len(data) == 0 || q.class != classInternet || q.kind != kind && q.kind != typeAny {
		return q.answer(noError, flagAuthoritative)
	}
	b := q.begin(noError, flagAuthoritative)
	be.PutUint16(b[6:], 1)
	for _, word := range []uint16{questionName, kind, classInternet, 0, ttl, uint16(len(data))} {
		b = be.AppendUint16(b, word)
	}
	return q.appendOPT(append(b, data...), noError)
}
