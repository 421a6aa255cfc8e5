package store

import (
	"fmt"

	"ringo/api/keys"
)

// storedKeys are the node's keys since the last step of a key rotation; empty if there was none.
type storedKeys struct {
	text string // ringo.keys without users
	seal string // see sealOf
}

func (s *Store) storedKeys() storedKeys {
	if k := s.keys.Load(); k != nil {
		return *k
	}
	return storedKeys{}
}

// Keys returns the keys in effect, with the users of the bundle. Stored keys win if they are newer, unless they belong
// to another installation or node name. With an error it returns the bundle's keys.
func (s *Store) Keys(ofBundle *keys.Node) (*keys.Node, error) {
	text := s.storedKeys().text
	if text == "" {
		return ofBundle, nil
	}
	k, err := keys.Parse([]byte(text))
	if err != nil {
		return ofBundle, fmt.Errorf("%w: keys: %w", ErrUnusable, err)
	}
	if k.Installation() != ofBundle.Installation() || k.Name != ofBundle.Name || !isNewer(k.Rotation, ofBundle.Rotation) {
		return ofBundle, nil
	}
	return k.WithUsers(ofBundle.Directory), nil
}

// isNewer reports whether stored keys replace those of a bundle. Release 0.4 writes a bundle with the right generation,
// but without the demand for signed images.
func isNewer(stored, ofBundle keys.Rotation) bool {
	if stored.Generation == ofBundle.Generation {
		return stored.SignedImages && !ofBundle.SignedImages
	}
	return stored.Generation > ofBundle.Generation
}

// SaveKeys stores rotated keys. After an error the earlier ones count.
func (s *Store) SaveKeys(k *keys.Node) error {
	text, err := k.WithUsers(keys.Directory{}).Encode()
	if err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	last := s.keys.Swap(&storedKeys{string(text), sealWith(k.Secret, s.bundle)})
	lastSecret := s.tables.secret
	s.tables.secret = k.Secret
	if err = s.write(s.text, s.migrations); err != nil {
		s.keys.Store(last)
		s.tables.secret = lastSecret
	}
	return err
}
