package nvram

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"ringo/snapshot"
)

// TPMSize is the size of a TPM's NV memory.
const TPMSize = 32 << 10

var tpmSchema = snapshot.Schema{Name: "tpm-nv", Version: 1}

func tpmPayload(nv []byte) ([]byte, error) {
	compressor.Lock()
	defer compressor.Unlock()
	e := snapshot.NewEncoder(tpmSchema)
	e.Bytes("memory", compress(nv))
	return e.Payload()
}

func decodeTPM(payload []byte) ([]byte, error) {
	d := snapshot.NewDecoder(tpmSchema, payload)
	packed := d.Bytes("memory", MaxRecord-MaxStored)
	if err := d.Done(); err != nil {
		return nil, err
	}
	return decompress("TPM", packed, TPMSize)
}

// HasTPM reports whether a stored record has the state of a TPM. For a damaged record it
// reports whether that has the name of the section.
func HasTPM(stored []byte) bool {
	if SealedWith(stored) != "" {
		return stored[sealedTPM] != 0
	}
	if !bytes.Contains(stored, []byte(tpmSchema.Name)) {
		return false
	}
	s, err := split(stored)
	return err != nil || s.tpm != nil
}

// The storage primary seed in a TPM's NV memory: its size in 2 bytes, little-endian, and then the seed. All keys
// of the owner hierarchy depend on it, and only TPM2_Clear changes it.
const seedOffset, seedSize = 376, 64

// SameTPM reports whether two stored records have states of one TPM that was not cleared between them, so that
// each can load the keys of the other.
func SameTPM(stored, other []byte) bool {
	a, errA := Decode(stored)
	b, errB := Decode(other)
	if errA != nil || errB != nil || a.TPM == nil || b.TPM == nil {
		return false
	}
	if binary.LittleEndian.Uint16(a.TPM[seedOffset:]) != seedSize {
		return bytes.Equal(a.TPM, b.TPM)
	}
	return bytes.Equal(a.TPM[seedOffset:][:2+seedSize], b.TPM[seedOffset:][:2+seedSize])
}

// WithTPM returns a stored record with the TPM of the record from, or without any if that has none.
// Either record may be empty.
func WithTPM(stored, from []byte) ([]byte, error) {
	if !HasTPM(stored) && !HasTPM(from) {
		return stored, nil
	}
	s, err := splitOrZero(stored)
	if err != nil {
		return nil, err
	}
	other, err := splitOrZero(from)
	if err != nil {
		return nil, err
	}
	s.tpm = other.tpm
	return s.join()
}

func splitOrZero(stored []byte) (s sections, err error) {
	if len(stored) == 0 {
		s.main, err = new(Record).payload()
	} else if s, err = split(stored); err != nil {
		err = fmt.Errorf("NVRAM: %w", err)
	}
	return s, err
}

// Size returns the bytes of a stored record that count towards MaxStored.
func Size(stored []byte) int {
	if SealedWith(stored) != "" {
		return sizeOfSealed(stored)
	}
	if rest, err := WithTPM(stored, nil); err == nil {
		return len(rest)
	}
	return len(stored)
}

// HasFirmwareState reports whether a stored record has UEFI variables or a TPM.
func HasFirmwareState(stored []byte) bool {
	if SealedWith(stored) != "" {
		return true
	}
	s, err := split(stored)
	if err != nil {
		return false
	}
	packed, err := new(Record).decodeFields(s.main)
	return err == nil && (s.tpm != nil || len(packed) > 0)
}
