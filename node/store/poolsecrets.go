package store

import (
	"encoding/base64"
	"strings"

	"ringo/storage/clusterpool/unlock"
)

// The keys and shares of encrypted pools are the first value of the record. A write replaces only as much of a
// slot as it needs, so anywhere else they could outlast their deletion.

func (s *Store) poolSecretsText() string {
	if text := s.poolSecrets.Load(); text != nil {
		return *text
	}
	return ""
}

// PoolSecrets implements unlock.Store.
func (c *Config) PoolSecrets() ([]byte, error) {
	s := c.Store()
	if s.usable.Load() == nil {
		return nil, unlock.ErrNoStore
	}
	return base64.StdEncoding.DecodeString(strings.TrimSpace(s.poolSecretsText()))
}

// SetPoolSecrets implements unlock.Store.
func (c *Config) SetPoolSecrets(secrets []byte) error {
	s := c.Store()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	last, text := s.poolSecretsText(), base64.StdEncoding.EncodeToString(secrets)
	text += strings.Repeat(" ", max(len(last)-len(text), 0))
	s.poolSecrets.Store(&text)
	for range 2 { // both slots
		if err := s.write(s.text, s.migrations); err != nil {
			s.poolSecrets.Store(&last)
			return err
		}
	}
	return nil
}
