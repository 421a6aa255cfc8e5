package heartbeat

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"hash"
)

// A packet holds a key ID, a number that rises with each request, a kind, and an HMAC. Numbers are
// little-endian.
const (
	numberAt = 8
	kindAt   = 16
	macAt    = 17
	macSize  = 16
	// Size is the length of every packet.
	Size = macAt + macSize

	kindRequest = 'q'
	kindReply   = 'a'
	// acceptorOffset is added to the kind by the side that accepted the key's connection, so that a
	// packet cannot be reflected to its sender.
	acceptorOffset = 'A' - 'a'
)

type keyID [numberAt]byte

// key is an HMAC key that two nodes share.
type key struct {
	id   keyID
	peer string
	// The offsets are added to the kinds of the packets that this node sends and receives.
	sendOffset, receiveOffset int
	mac                       hash.Hash
	used                      bool // by the peer

	// The replay window.
	last uint64 // the highest number
	seen uint64 // bit n is for the number last-n
}

func newKey(peer string, secret []byte, opened bool) *key {
	k := &key{peer: peer, receiveOffset: acceptorOffset, mac: hmac.New(sha256.New, secret)}
	if !opened {
		k.sendOffset, k.receiveOffset = k.receiveOffset, k.sendOffset
	}
	k.mac.Write([]byte("name")) // shorter than any packet, so the ID is no packet's MAC
	copy(k.id[:], k.mac.Sum(nil))
	return k
}

func (k *key) sum(b []byte) []byte {
	k.mac.Reset()
	k.mac.Write(b)
	return k.mac.Sum(nil)[:macSize]
}

func (k *key) packet(kind int, number uint64) []byte {
	b := make([]byte, macAt, Size)
	copy(b, k.id[:])
	binary.LittleEndian.PutUint64(b[numberAt:], number)
	b[kindAt] = byte(kind + k.sendOffset)
	return append(b, k.sum(b)...)
}

// authenticate verifies a packet and finds its key. No other code reads an unauthenticated packet.
func authenticate(keys map[keyID]*key, b []byte) (k *key, kind int, number uint64) {
	if len(b) != Size {
		return nil, 0, 0
	}
	k = keys[keyID(b)]
	if k == nil || !hmac.Equal(k.sum(b[:macAt]), b[macAt:]) {
		return nil, 0, 0
	}
	return k, int(b[kindAt]) - k.receiveOffset, binary.LittleEndian.Uint64(b[numberAt:])
}

// checkReplay records a number and reports whether it is new. One behind the window counts as a
// replay.
func (k *key) checkReplay(number uint64) bool {
	ahead := number - k.last
	switch {
	case number > k.last:
		k.seen = k.seen<<ahead | 1 // a shift by 64 or more gives 0
		k.last = number
		return true
	case k.last-number >= 64 || k.seen>>(k.last-number)&1 != 0:
		return false
	}
	k.seen |= 1 << (k.last - number)
	return true
}
