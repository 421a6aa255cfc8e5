package store

// OwnKeys returns the private keys that the node has made for certificate requests, with their certificates. The text
// is opaque to this package, and no other node, backup or report has it. OwnKeys waits for no disk.
func (s *Store) OwnKeys() string {
	if text := s.ownKeys.Load(); text != nil {
		return *text
	}
	return ""
}

// SetOwnKeys replaces OwnKeys, and waits until they are stored. After an error they are as before.
func (s *Store) SetOwnKeys(text string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.err != nil {
		return s.err
	}
	if s.disk == nil {
		return ErrStateless
	}
	last := s.ownKeys.Swap(&text)
	err := s.write(s.text, s.migrations)
	if err != nil {
		s.ownKeys.Store(last)
	}
	return err
}
