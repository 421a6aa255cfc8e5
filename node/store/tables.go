package store

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"sync/atomic"

	"ringo/api/keys"
)

// sealedTables is the text of the replicated tables, encrypted with the installation's secret. It is
// sealed again in the write that stores a new secret, so that no crash separates the two.
type sealedTables struct {
	plain atomic.Pointer[[]byte] // nil until it is opened or set

	// Store.mu guards the rest.
	secret       []byte // in effect
	sealed       []byte // in base64
	sealedPlain  *[]byte
	sealedSecret []byte
}

// OpenTables returns the stored text of the replicated tables. k are the keys in effect.
func (s *Store) OpenTables(k *keys.Node) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.tables
	t.secret = k.Secret
	if len(t.sealed) == 0 {
		return nil, nil
	}
	secrets := [][]byte{k.Secret, k.Rotation.OtherSecret}
	if last, err := keys.Parse([]byte(s.storedKeys().text)); err == nil && last.Installation() == k.Installation() {
		secrets = append(secrets, last.Secret) // the bundle may be newer
	}
	sealed, _ := base64.StdEncoding.AppendDecode(nil, t.sealed) // Open finds any damage
	for _, secret := range secrets {
		if plain, err := tableCipher(secret).Open(nil, nil, sealed, nil); err == nil && secret != nil {
			t.plain.Store(&plain)
			return plain, nil
		}
	}
	return nil, fmt.Errorf("%w: they were encrypted with other keys", ErrUnusable)
}

// SetTables replaces the text of the replicated tables, without waiting for the disk. The next write of the record
// stores it.
func (s *Store) SetTables(text []byte) { s.tables.plain.Store(&text) }

// text returns what the record holds.
func (t *sealedTables) text() []byte {
	if plain := t.plain.Load(); plain != nil && (plain != t.sealedPlain || !bytes.Equal(t.secret, t.sealedSecret)) {
		t.sealed = base64.StdEncoding.AppendEncode(nil, tableCipher(t.secret).Seal(nil, nil, *plain, nil))
		t.sealedPlain, t.sealedSecret = plain, t.secret
	}
	return t.sealed
}

func tableCipher(secret []byte) cipher.AEAD {
	key, _ := hkdf.Key(sha256.New, secret, nil, "replicated tables", 32) // the sizes are valid
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}
