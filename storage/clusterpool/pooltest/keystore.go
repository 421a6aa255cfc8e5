package pooltest

import "sync"

// KeyStore is an unlock.Store in memory that survives the restarts of a node.
type KeyStore struct {
	mu   sync.Mutex
	text []byte
}

// PoolSecrets implements unlock.Store.
func (s *KeyStore) PoolSecrets() ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text, nil
}

// SetPoolSecrets implements unlock.Store.
func (s *KeyStore) SetPoolSecrets(text []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.text = text
	return nil
}
