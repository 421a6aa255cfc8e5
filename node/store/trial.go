package store

// Trial is the record of a change of the networks that is not confirmed, so that a restart does not
// confirm it.
type Trial struct {
	Networks   string   `yaml:"networks"`             // a ringo.yaml with only the networks before the change
	Management bool     `yaml:"management,omitempty"` // an administrator must reach the node
	Contacts   []string `yaml:"contacts,omitempty"`   // what the node had of its cluster
}

// Trial returns that record; nil if there is none.
func (s *Store) Trial() *Trial {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.trial
}

// SetTrial replaces it. After an error it is stored with the next change.
func (s *Store) SetTrial(t *Trial) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if t == nil && s.trial == nil {
		return nil
	}
	s.trial = t
	if s.err != nil {
		return s.err
	}
	return s.write(s.text, s.migrations)
}
