package part

import (
	"crypto/rand"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"strings"
)

// GUID is an identifier in the order of bytes that disks have: the first three
// groups are little-endian.
type GUID [16]byte

// Types of partitions.
var (
	EFISystem  = MustGUID("C12A7328-F81F-11D2-BA4B-00A0C93EC93B")
	LinuxData  = MustGUID("0FC63DAF-8483-4772-8E79-3D69D8477DE4")
	RingoPool  = MustGUID("6D73F185-8303-4944-8B27-FE8FCBE6F8A9") // storage/pool
	RingoState = MustGUID("B1F3A6C2-5D47-4E8A-9B1E-7C5A2F6D8E41") // storage/state
	// The same two, encrypted with a key that is sealed to the node's TPM (node/seal).
	RingoSealedPool  = MustGUID("0E5B7A94-3C61-4F2D-A8D7-59B1C46E2F83")
	RingoSealedState = MustGUID("C7924D1E-86AB-4B35-B0F4-2E6D9A83715C")
)

// NewGUID makes a random one (version 4).
func NewGUID() GUID {
	var g GUID
	_, _ = rand.Read(g[:]) // it never fails
	g[7] = g[7]&0x0f | 0x40
	g[8] = g[8]&0x3f | 0x80
	return g
}

// ParseGUID reads the form that String writes.
func ParseGUID(s string) (GUID, error) {
	var g GUID
	b, err := hex.DecodeString(strings.ReplaceAll(s, "-", ""))
	if err != nil || len(b) != len(g) || len(s) != 36 {
		return g, fmt.Errorf("%q is no GUID, which looks like 0FC63DAF-8483-4772-8E79-3D69D8477DE4", s)
	}
	copy(g[:], b)
	g.swap()
	return g, nil
}

// MustGUID parses a constant GUID, and panics if it is invalid.
func MustGUID(s string) GUID {
	g, err := ParseGUID(s)
	if err != nil {
		panic(err)
	}
	return g
}

func (g GUID) String() string {
	g.swap()
	return strings.ToUpper(fmt.Sprintf("%x-%x-%x-%x-%x", g[:4], g[4:6], g[6:8], g[8:10], g[10:]))
}

// swap converts between the byte order on disk and the order of the text form.
func (g *GUID) swap() {
	binary.LittleEndian.PutUint32(g[0:], binary.BigEndian.Uint32(g[0:]))
	binary.LittleEndian.PutUint16(g[4:], binary.BigEndian.Uint16(g[4:]))
	binary.LittleEndian.PutUint16(g[6:], binary.BigEndian.Uint16(g[6:]))
}
