package poolkey

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"slices"
)

const (
	// iterations is the count of PBKDF2-HMAC-SHA256 for a new passphrase. A memory-hard function would take its memory
	// from the VMs.
	iterations    = 1_000_000
	maxIterations = 100 * iterations
	headerSize    = 4 + 16 // the iterations and the salt
)

// WrapWithPassphrase encrypts the key with a passphrase.
func (k *Key) WrapWithPassphrase(passphrase string) []byte {
	header := make([]byte, headerSize)
	_, _ = rand.Read(header) // it never fails
	binary.LittleEndian.PutUint32(header, iterations)
	return slices.Concat(header, k.Wrap(stretch(passphrase, header)))
}

// UnwrapWithPassphrase is the inverse of WrapWithPassphrase. It fails with ErrWrong unless the key has the given ID.
func UnwrapWithPassphrase(passphrase string, wrapped []byte, id string) (*Key, error) {
	if len(wrapped) < headerSize || binary.LittleEndian.Uint32(wrapped) > maxIterations {
		return nil, ErrWrong
	}
	return Unwrap(stretch(passphrase, wrapped[:headerSize]), wrapped[headerSize:], id)
}

func stretch(passphrase string, header []byte) []byte {
	secret, _ := pbkdf2.Key(sha256.New, passphrase, header[4:], int(binary.LittleEndian.Uint32(header)), size) // the length is valid
	return secret
}
