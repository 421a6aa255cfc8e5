package seal

import (
	"crypto/hkdf"
	"crypto/rand"
	"crypto/sha256"
	"math"

	"ringo/storage/block"
	"ringo/storage/crypt"
	"ringo/storage/crypt/xts"
	"ringo/storage/part"
)

// Key is the secret from which the keys of a node's boot disks are derived. It never changes.
type Key [32]byte

// NewKey returns a random key.
func NewKey() *Key {
	k := new(Key)
	_, _ = rand.Read(k[:]) // it never fails
	return k
}

func (k *Key) derive(purpose string, size int) []byte {
	derived, _ := hkdf.Key(sha256.New, k[:], nil, "Ringo boot disk: "+purpose, size) // it fails only for huge sizes
	return derived
}

// IsSealed reports whether a partition is encrypted.
func IsSealed(p part.Partition) bool {
	return p.Type == part.RingoSealedState || p.Type == part.RingoSealedPool
}

// OpenPartition opens any partition of a disk, and decrypts it if it is sealed. A partition that was sealed with another
// key reads as noise, and so does any sealed one if k is nil. Close waits for the requests in flight.
func (k *Key) OpenPartition(d block.Disk, p part.Partition) (block.Disk, error) {
	raw, err := p.Open(d)
	if err != nil {
		return nil, err
	}
	if k == nil || !IsSealed(p) {
		return raw, nil
	}
	// The key depends on the partition's type, and not on its ID, which tools that clone disks replace.
	key := [xts.KeySize]byte(k.derive("partition "+p.Type.String(), xts.KeySize))
	noPlaintext := func(uint64) (start, end uint64) { return math.MaxUint64, math.MaxUint64 }
	decrypted, err := part.New(crypt.New(raw, &key, noPlaintext), 0, p.Size)
	if err != nil {
		return nil, err
	}
	return decrypted, nil
}
