package nodetest

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/rand"
	"errors"
)

// HostTPM stands in for a server's TPM. No other one unseals what it has sealed.
type HostTPM struct{ seed cipher.AEAD }

// NewHostTPM returns a TPM with a random seed.
func NewHostTPM() *HostTPM {
	block, _ := aes.NewCipher([]byte(rand.Text()[:16])) // neither fails with a key of this size
	seed, _ := cipher.NewGCMWithRandomNonce(block)
	return &HostTPM{seed}
}

// Seal implements seal.TPM.
func (t *HostTPM) Seal(secret []byte) ([]byte, error) { return t.seed.Seal(nil, nil, secret, nil), nil }

// Unseal implements seal.TPM.
func (t *HostTPM) Unseal(sealed []byte) ([]byte, error) {
	secret, err := t.seed.Open(nil, nil, sealed, nil)
	if err != nil {
		return nil, errors.New("another TPM has sealed the key")
	}
	return secret, nil
}
