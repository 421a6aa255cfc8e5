package shares

import (
	"context"
	"strings"
	"sync"
	"time"

	"ringo/internal/limits"
	"ringo/internal/wait"
	"ringo/node/health"
	"ringo/node/log"
)

// watchInterval is the time between two checks of the shares that are in use.
const watchInterval = 15 * time.Second

// Space asks the server of a share for its size and its free bytes, until ctx ends.
func (m *Manager) Space(ctx context.Context, name string) (total, free uint64, err error) {
	fs, err := m.Open(name, "")
	if err != nil {
		return 0, 0, err
	}
	defer fs.Close()
	total, free, err = fs.Space(ctx)
	return total, free, Silence(err)
}

// Run checks the shares that have users, until the node ends.
func (m *Manager) Run() {
	for wait.Sleep(m.env.Life, watchInterval) {
		var checks sync.WaitGroup
		for _, s := range m.Defined() {
			checks.Go(func() { m.check(s.Name) })
		}
		checks.Wait()
	}
}

func (m *Manager) check(name string) {
	var err error
	if len(m.Users(name)) > 0 {
		ctx, cancel := context.WithTimeout(m.env.Life, ProbeTime)
		defer cancel()
		_, _, err = m.Space(ctx, name)
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.failing, name)
	if err != nil {
		m.failing[name] = err
	}
}

// Failure returns why a share that has users has failed its last check, or nil.
func (m *Manager) Failure(name string) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.failing[name]
}

// Problems lists the shares that are in use and have failed their last check.
func (m *Manager) Problems() (all []health.Problem) {
	for _, s := range m.Defined() {
		if users, err := m.Users(s.Name), m.Failure(s.Name); err != nil && len(users) > 0 {
			why := log.Printable(limits.Cut(err.Error(), limits.ProblemText))
			all = append(all, health.Warningf(health.Share, "share "+s.Name, "the share %s, in use by %s, cannot be read: %s", s.Name, strings.Join(users, ", "), why))
		}
	}
	return all
}
