package nvmetcp

import (
	"fmt"
	"io"
	"net"
)

// Types of PDUs.
const (
	pduICReq    = 0
	pduICResp   = 1
	pduC2HTerm  = 3
	pduCommand  = 4
	pduResponse = 5
	pduH2CData  = 6
	pduC2HData  = 7
	pduR2T      = 9
)

// Flags of PDUs.
const (
	flagHeaderDigest = 1 << iota
	flagDataDigest
	flagLast
	flagSuccess
)

// Lengths in bytes.
const (
	commonHeader  = 8
	shortHeader   = 24 // of all PDUs except commands and the handshake
	commandHeader = 72
	handshakePDU  = 128
	digestBytes   = 4
)

// framing is what the handshake of a connection has settled.
type framing struct {
	digests bool
	align   int    // of the data in our PDUs
	maxData uint32 // in one H2CData PDU
}

// handshake exchanges ICReq and ICResp. It asks for no padding and one R2T at a time for a command.
func handshake(conn net.Conn, digests bool) (f framing, err error) {
	var want byte
	if digests {
		want = flagHeaderDigest | flagDataDigest
	}
	b := [handshakePDU]byte{0: pduICReq, 2: handshakePDU, 4: handshakePDU, 11: want}
	if _, err := conn.Write(b[:]); err != nil {
		return f, err
	}
	if _, err := io.ReadFull(conn, b[:commonHeader]); err != nil {
		return f, err
	}
	if b[0] != pduICResp || b[2] != handshakePDU || le.Uint32(b[4:]) != handshakePDU {
		return f, violation("it answers ICReq with % x; is this an NVMe/TCP port without TLS?", b[:commonHeader])
	}
	if _, err := io.ReadFull(conn, b[commonHeader:]); err != nil {
		return f, err
	}
	f = framing{digests: digests, align: 4 * (int(b[10]) + 1), maxData: le.Uint32(b[12:]) &^ 3}
	switch version, got := le.Uint16(b[8:]), b[11]&3; {
	case version != 0 || f.align > 128 || f.maxData < 4096 || got&^want != 0:
		return f, violation("ICResp has the parameters % x", b[8:16])
	case got != want:
		return f, fmt.Errorf("%w: %w", ErrUnusable, ErrDigests)
	}
	return f, nil
}
