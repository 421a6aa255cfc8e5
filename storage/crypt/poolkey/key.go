package poolkey

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"

	"ringo/api/errcode"
)

const size = 32

// ErrWrong says that a recovery key, a passphrase or another key does not open something.
var ErrWrong = errcode.Invalid.New("the key is wrong", "")

// Key is the key of a pool. Printing or marshalling it reveals no secret.
type Key struct {
	secret *[size]byte // fmt prints the address of a nested pointer
	id     string
}

func newKey(secret []byte) *Key {
	return &Key{(*[size]byte)(secret), hex.EncodeToString(derive(secret, "id")[:16])}
}

// FromBytes is the inverse of Bytes. It fails with ErrWrong unless the key has the given ID.
func FromBytes(secret []byte, id string) (*Key, error) {
	if len(secret) != size {
		return nil, ErrWrong
	}
	k := newKey(append([]byte(nil), secret...))
	if k.id != id {
		return nil, ErrWrong
	}
	return k, nil
}

// Bytes returns the secret.
func (k *Key) Bytes() []byte { return append([]byte(nil), k.secret[:]...) }

// ID is 32 hexadecimal digits that identify the key, and are no secret.
func (k *Key) ID() string { return k.id }

// Format implements fmt.Formatter.
func (k Key) Format(f fmt.State, _ rune) { fmt.Fprintf(f, "pool key %s", k.id) }

// Seal encrypts and authenticates a text. Each purpose has a derived key of its own, so a sealed text cannot be used
// for another purpose.
func (k *Key) Seal(purpose string, plain []byte) []byte {
	return newAEAD(k.secret[:], purpose).Seal(nil, nil, plain, nil)
}

// Open is the inverse of Seal.
func (k *Key) Open(purpose string, sealed []byte) ([]byte, error) {
	plain, err := newAEAD(k.secret[:], purpose).Open(nil, nil, sealed, nil)
	if err != nil {
		return nil, errors.New("it is damaged, or was encrypted with another key")
	}
	return plain, nil
}

// Wrap encrypts the key with another secret of at least 256 bits.
func (k *Key) Wrap(secret []byte) []byte {
	return newAEAD(secret, "wrap").Seal(nil, nil, k.secret[:], nil)
}

// Unwrap is the inverse of Wrap. It fails with ErrWrong unless the key has the given ID.
func Unwrap(secret, wrapped []byte, id string) (*Key, error) {
	plain, err := newAEAD(secret, "wrap").Open(nil, nil, wrapped, nil)
	if err != nil {
		return nil, ErrWrong
	}
	return FromBytes(plain, id)
}

func derive(secret []byte, purpose string) []byte {
	key, _ := hkdf.Key(sha256.New, secret, nil, "ringo pool: "+purpose, size) // the length is valid
	return key
}

func newAEAD(secret []byte, purpose string) cipher.AEAD {
	block, _ := aes.NewCipher(derive(secret, "seal "+purpose)) // the length is valid
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}
