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
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/internal/wait"
	"ringo/node/storage/san"
	"ringo/node/storage/shares"
	"ringo/storage/share"
)

const (
	sharesList = "shares"
	// followTime is how long the other nodes have to apply a change and connect.
	followTime = 4 * time.Second
)

// Manager defines shares, and reports their state. It is safe for concurrent use.
type Manager struct {
	Shares      *shares.Manager
	LUNs        *san.Manager // has the LUNs of pools on shares
	Cluster     *peers.Cluster
	Definitions *configuration.Definitions

	mu     sync.Mutex
	checks map[bundle.Share]*check // the checks in flight
}

// Put adds or replaces a share. It fails if this node cannot read the share, and warns about other nodes that
// cannot.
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

// connect tests a share by reading its top folder. Mounting alone proves too little: the server may still deny
// access.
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

// failingNodes returns a warning for each other node that cannot read a newly defined share within followTime.
func (m *Manager) failingNodes(ctx context.Context, u users.User, s *bundle.Share) (all []string) {
	for end := time.Now().Add(followTime); wait.Sleep(ctx, followTime/8); {
		all = nil
		for a := range m.askOthers(ctx, u) {
			i := slices.IndexFunc(a.Value, func(x v1.ShareStatus) bool { return x.Name == s.Name && x.URL == s.URL })
			switch {
			case a.Err != nil: // storing the definition has already warned of this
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

// Delete removes a share's definition, unless the share is in use.
func (m *Manager) Delete(ctx context.Context, u users.User, name string) (v1.Applied, error) {
	if err := m.Definitions.CheckUnused(sharesList, name); err != nil {
		return v1.Applied{}, err
	}
	return m.Definitions.Delete(ctx, u, sharesList, name)
}

// CheckISO fails if an ISO is missing from its share. An empty name passes. It waits longer for the NAS than a VM
// would.
func (m *Manager) CheckISO(full string) error {
	if full == "" {
		return nil
	}
	_, err := m.Shares.Probe(full)
	return Explain("", err)
}

// Explain adds an error code to an error about a share or one of its files. It keeps the message of the NFS or SMB
// client.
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
