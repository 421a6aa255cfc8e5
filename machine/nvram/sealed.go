package nvram

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
)

// A sealed record is the magic, the ID of the key in 32 characters, a byte that is 1 if it has a TPM, its Size in
// 4 bytes, little-endian, and the encrypted record. Only one with firmware state is sealed.
const (
	sealedMagic = "RINGONVS"
	sealedID    = len(sealedMagic)
	sealedTPM   = sealedID + 32
	sealedSize  = sealedTPM + 1
	sealedBody  = sealedSize + 4

	sealPurpose = "nvram"
)

var errSealed = errors.New("it is encrypted")

// Key encrypts records.
type Key interface {
	ID() string
	Seal(purpose string, plain []byte) []byte
	Open(purpose string, sealed []byte) ([]byte, error)
}

// SealedWith returns the ID of the key of a sealed record, and "" for any other.
func SealedWith(stored []byte) string {
	if len(stored) < sealedBody || !bytes.HasPrefix(stored, []byte(sealedMagic)) {
		return ""
	}
	return string(stored[sealedID:sealedTPM])
}

// NeedsSeal reports whether a record has UEFI variables or a TPM in plaintext.
func NeedsSeal(stored []byte) bool { return SealedWith(stored) == "" && HasFirmwareState(stored) }

// Seal encrypts a record that NeedsSeal. HasTPM, HasFirmwareState and Size stay the same.
func Seal(stored []byte, k Key) []byte {
	if !NeedsSeal(stored) {
		return stored
	}
	head := make([]byte, sealedBody)
	copy(head, sealedMagic+k.ID())
	if HasTPM(stored) {
		head[sealedTPM] = 1
	}
	binary.LittleEndian.PutUint32(head[sealedSize:], uint32(Size(stored)))
	return slices.Concat(head, k.Seal(sealPurpose, stored))
}

// Open is the inverse of Seal.
func Open(stored []byte, k Key) ([]byte, error) {
	if SealedWith(stored) == "" {
		return stored, nil
	}
	plain, err := k.Open(sealPurpose, stored[sealedBody:])
	if err != nil {
		return nil, fmt.Errorf("NVRAM: %w", err)
	}
	return plain, nil
}

func sizeOfSealed(stored []byte) int { return int(binary.LittleEndian.Uint32(stored[sealedSize:])) }
