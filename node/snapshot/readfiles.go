package snapshot

import "time"

// Made returns when a snapshot was taken, which tells it from a later one of its name. It fails for a snapshot that cannot
// be exported.
func (m *Manager) Made(vm, name string) (time.Time, error) {
	about, err := m.usable(vm, name)
	if err != nil {
		return time.Time{}, err
	}
	return about.Made, nil
}
