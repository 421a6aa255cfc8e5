package store

// Running names the local VMs that ran when the node was last shut down with its cluster, until they have
// been started again.
func (s *Store) Running() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.running
}

// SetRunning stores the names that Running returns.
func (s *Store) SetRunning(vms []string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(vms)+len(s.running) == 0 {
		return nil
	}
	s.running = vms
	if s.err != nil {
		return s.err
	}
	return s.write(s.text, s.migrations)
}
