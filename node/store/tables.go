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
//
// When the text grows at its end, only the new part is sealed, as a further piece. So the stored bytes of the earlier
// pieces stay the same, and need not be written again. Release 0.4 reads only one piece. Its text is a JSON array,
// which never begins with another.
type sealedTables struct {
	plain atomic.Pointer[[]byte] // nil until it is opened or set

	// Store.mu guards the rest.
	secret       []byte // in effect
	sealed       []byte // the pieces in base64, with a space between two
	sealedPlain  *[]byte
	sealedSecret []byte
	stored       []byte // what the disk has of sealed; an earlier text while there is no room for that
	storedSecret []byte // was in effect when stored was last read or written
}

// OpenTables returns the stored text of the replicated tables. k are the keys in effect.
func (s *Store) OpenTables(k *keys.Node) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.tables
	t.secret, t.storedSecret = k.Secret, k.Secret
	if len(t.sealed) == 0 {
		return nil, nil
	}
	secrets := [][]byte{k.Secret, k.Rotation.OtherSecret}
	if last, err := keys.Parse([]byte(s.storedKeys().text)); err == nil && last.Installation() == k.Installation() {
		secrets = append(secrets, last.Secret) // the bundle may be newer
	}
	for _, secret := range secrets {
		if plain, err := openPieces(secret, t.sealed); err == nil && secret != nil {
			t.plain.Store(&plain)
			return plain, nil
		}
	}
	return nil, fmt.Errorf("%w: they were encrypted with other keys", ErrUnusable)
}

// SetTables replaces the text of the replicated tables, without waiting for the disk. The next write of the record
// stores it. The text must not change afterwards.
func (s *Store) SetTables(text []byte) { s.tables.plain.Store(&text) }

// text returns what the record holds.
func (t *sealedTables) text() []byte {
	plain := t.plain.Load()
	if plain == nil {
		return t.sealed
	}
	var done []byte
	if t.sealedPlain != nil && bytes.Equal(t.secret, t.sealedSecret) && bytes.HasPrefix(*plain, *t.sealedPlain) {
		done = *t.sealedPlain
	}
	switch {
	case len(done) == 0:
		t.sealed = t.appendPiece(nil, *plain)
	case len(done) < len(*plain):
		t.sealed = t.appendPiece(append(t.sealed, ' '), (*plain)[len(done):])
	}
	t.sealedPlain, t.sealedSecret = plain, t.secret
	return t.sealed
}

// canKeepStored reports whether a write may keep the text that the disk has. A write of a new secret may not.
func (t *sealedTables) canKeepStored() bool { return bytes.Equal(t.secret, t.storedSecret) }

func (t *sealedTables) appendPiece(out, plain []byte) []byte {
	return base64.StdEncoding.AppendEncode(out, tableCipher(t.secret).Seal(nil, nil, plain, nil))
}

// openPieces decrypts the pieces of a text, and joins them.
func openPieces(secret, pieces []byte) (plain []byte, err error) {
	aead := tableCipher(secret)
	for piece := range bytes.SplitSeq(pieces, []byte(" ")) {
		sealed, _ := base64.StdEncoding.AppendDecode(nil, piece) // Open finds any damage
		opened, err := aead.Open(nil, nil, sealed, nil)
		if err != nil {
			return nil, err
		}
		plain = append(plain, opened...)
	}
	return plain, nil
}

func tableCipher(secret []byte) cipher.AEAD {
	key, _ := hkdf.Key(sha256.New, secret, nil, "replicated tables", 32) // the sizes are valid
	block, _ := aes.NewCipher(key)
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}
