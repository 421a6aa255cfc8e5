package seal

import (
	"bytes"
	"errors"
	"fmt"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// TPM seals secrets to a server.
type TPM interface {
	Seal(secret []byte) (sealed []byte, err error)
	Unseal(sealed []byte) (secret []byte, err error)
}

// ErrNoTPM says that the firmware describes no TPM 2.0.
var ErrNoTPM = errcode.Conflict.Suggest("this machine has no TPM 2.0", remedy.EnableHostTPM)

// Slot is the content of a boot medium's key slot: a byte for its kind, and then the key.
type Slot []byte

// The kinds of a Slot.
const (
	kindTPM = 1
	// kindClear has the key itself. It is the last resort for a new board without a TPM.
	kindClear = 2
)

// IsClear reports whether anybody can read the key.
func (s Slot) IsClear() bool { return len(s) > 0 && s[0] == kindClear }

// InClear returns a slot that needs no TPM.
func (k *Key) InClear() Slot { return append(Slot{kindClear}, k[:]...) }

// SealTo returns a slot that only one TPM opens. It has tried that, so a TPM that cannot unseal locks no node out.
// tpm may be nil.
func (k *Key) SealTo(tpm TPM) (Slot, error) {
	if tpm == nil {
		return nil, ErrNoTPM
	}
	sealed, err := tpm.Seal(k[:])
	if err != nil {
		return nil, errcode.Conflict.Errorf("the TPM cannot seal a key: %w", err)
	}
	s := append(Slot{kindTPM}, sealed...)
	back, err := s.Open(tpm)
	if err == nil && !bytes.Equal(back[:], k[:]) {
		err = errors.New("it returns another one")
	}
	if err != nil {
		return nil, errcode.Conflict.Errorf("the TPM cannot unseal the key that it has just sealed: %w", err)
	}
	return s, nil
}

// Open returns the key in a slot. tpm may be nil.
func (s Slot) Open(tpm TPM) (*Key, error) {
	switch {
	case len(s) == 0:
		return nil, errors.New("the boot disk's key slot is empty or damaged")
	case s.IsClear():
		return KeyOf(s[1:])
	case s[0] != kindTPM:
		return nil, fmt.Errorf("the boot disk's key slot has the unknown kind %d", s[0])
	case tpm == nil:
		return nil, ErrNoTPM
	}
	secret, err := tpm.Unseal(s[1:])
	if err != nil {
		return nil, err
	}
	return KeyOf(secret)
}

// KeyOf checks the length of a key.
func KeyOf(secret []byte) (*Key, error) {
	if len(secret) != len(Key{}) {
		return nil, fmt.Errorf("found a key of %d bytes, expected %d", len(secret), len(Key{}))
	}
	return new(Key(secret)), nil
}
