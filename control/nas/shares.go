package nas

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/control/configuration"
	"ringo/control/fault"
	"ringo/control/peers"
	"ringo/control/users"
	"ringo/internal/wait"
	"ringo/node/storage/san"
	"ringo/node/storage/shares"
	"ringo/storage/share"
)

const (
	sharesList = "shares"
	// followTime is how long the other nodes get to take a change over, and to connect.
	followTime = 4 * time.Second
)

// Manager runs the operations on shares. Any goroutine may use it.
type Manager struct {
	Shares      *shares.Manager
	LUNs        *san.Manager // of the pools on shares
	Cluster     *peers.Cluster
	Definitions *configuration.Definitions

	mu     sync.Mutex
	checks map[bundle.Share]*check // those in flight
}

// Put adds or replaces a share that this node can read. It warns of the nodes that cannot.
func (m *Manager) Put(ctx context.Context, u users.User, name string, s v1.Share) (v1.Applied, error) {
	old := m.Definitions.Current().Share(name)
	a, _ := share.ParseURL(s.URL)
	if old != nil && s.Secret == bundle.HiddenSecret {
		s.Secret = old.Secret
		if a.User == "" {
			s.Secret = ""
		}
	}
	if s.Library != nil && *s.Library {
		s.Library = nil
	}
	b, err := m.Definitions.Preview(func(t *settings.Tree) error { return configuration.PutValue(t, sharesList, name, s) })
	if err != nil {
		return v1.Applied{}, err
	}
	next := b.Share(name)
	if next == nil {
		return v1.Applied{}, fault.Field("name", "it has spaces or quotes around it")
	}
	moved := old == nil || old.URL != next.URL || old.Secret != next.Secret
	if moved {
		if err := m.connect(ctx, next); err != nil {
			return v1.Applied{}, Explain("share "+name, err)
		}
	}
	done, err := m.Definitions.Put(ctx, u, sharesList, name, s)
	if err == nil && moved && len(m.Cluster.OtherNodes()) > 0 {
		done.Warnings = append(done.Warnings, m.failingNodes(ctx, u, next)...)
	}
	return done, err
}

// connect reads the top folder, which a share that is mounted may still refuse.
func (m *Manager) connect(ctx context.Context, s *bundle.Share) error {
	f, err := m.Shares.Connect(s.URL, s.Secret)
	if err != nil {
		return err
	}
	defer f.Close()
	ctx, cancel := context.WithTimeout(ctx, shares.ProbeTime)
	defer cancel()
	switch _, err := f.ReadDir(ctx, ".", 1); {
	case errors.Is(err, share.ErrTooMany):
		return nil
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s: %w; check the path, or make the folder on the NAS", s.URL, err)
	default:
		return err
	}
}

// failingNodes says which other nodes cannot read a share that was just defined.
func (m *Manager) failingNodes(ctx context.Context, u users.User, s *bundle.Share) (all []string) {
	for end := time.Now().Add(followTime); wait.Sleep(ctx, followTime/8); {
		all = nil
		for a := range m.askOthers(ctx, u) {
			i := slices.IndexFunc(a.Value, func(x v1.ShareStatus) bool { return x.Name == s.Name && x.URL == s.URL })
			switch {
			case a.Err != nil: // Put has warned of it
			case i < 0:
				all = append(all, fmt.Sprintf("node %s does not have the share yet", a.Node))
			case len(a.Value[i].Problems) > 0:
				all = append(all, fmt.Sprintf("node %s cannot read the share: %s", a.Node, a.Value[i].Problems[0].Reason))
			}
		}
		if len(all) == 0 || time.Now().After(end) {
			break
		}
	}
	slices.SortFunc(all, strings.Compare)
	return all
}

// Delete removes the definition of a share, unless something names it.
func (m *Manager) Delete(ctx context.Context, u users.User, name string) (v1.Applied, error) {
	if err := m.Definitions.CheckUnused(sharesList, name); err != nil {
		return v1.Applied{}, err
	}
	return m.Definitions.Delete(ctx, u, sharesList, name)
}

// CheckISO refuses a medium that its share lacks, unless the name is empty. It gives a NAS more time than a VM does.
func (m *Manager) CheckISO(full string) error {
	if full == "" {
		return nil
	}
	_, err := m.Shares.Probe(full)
	return Explain("", err)
}

// Explain gives the error of a share or one of its files a code. The client's message stays.
func Explain(what string, err error) error {
	code := errcode.PeerFailed
	switch err = shares.Silence(err); {
	case err == nil || errors.Is(err, shares.ErrNoShare) || errors.Is(err, shares.ErrNoISO):
		return err
	case errors.Is(err, share.ErrRefused) || errors.Is(err, fs.ErrPermission):
		code = errcode.Conflict
	case errors.Is(err, fs.ErrNotExist):
		code = errcode.NotFound
	}
	return code.New(errcode.About(what, err).Error(), "")
}
