package san

import (
	"context"
	"errors"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/storage/block"
	"ringo/storage/iscsi"
	"ringo/storage/nvmetcp"
)

const (
	discoveryTimeout = 25 * time.Second
	// MaxDiscovered is the most targets that a discovery returns, and the most LUNs of each.
	MaxDiscovered = 128
	// discoveryLogins is how many targets are asked for their LUNs at once.
	discoveryLogins = 4
	// discoveryInstance gives discoveries other session IDs than scans have.
	discoveryInstance = 2 * scanInstance
)

// A Query says at which portal a node looks for targets, and with which identity.
type Query struct {
	Portal    string // HOST:PORT
	NVMe      bool
	Initiator string // "": the node's default
	// Auth is for the logins at the targets. Discovery is for the discovery session. If Discovery is empty and the
	// portal demands authentication, Auth is tried.
	Auth, Discovery iscsi.Auth
}

// Discovered is a target with its LUNs.
type Discovered struct {
	block.Target
	Units          []block.Unit
	WithoutDigests bool  // the target refuses a login with digests
	Err            error // why its LUNs are not known
}

// Discovery is the answer to a Query.
type Discovery struct {
	Initiator string
	Targets   []Discovered
	Partial   bool // there are more targets or LUNs
}

// Discover lists the targets of a portal, and logs in at each to list its LUNs. It connects only to the host of the
// query, never to another host that the portal names.
func (m *Manager) Discover(ctx context.Context, q Query) (Discovery, error) {
	ctx, cancel := context.WithTimeout(ctx, discoveryTimeout)
	defer cancel()
	defer context.AfterFunc(m.env.Life, cancel)()
	m.mu.Lock()
	m.scanned++
	instance := discoveryInstance + int(m.scanned)
	m.mu.Unlock()
	s := bundle.SAN{Portals: []string{q.Portal}, Initiator: q.Initiator, User: q.Auth.User, Secret: q.Auth.Secret, Digests: true}
	if q.NVMe {
		s.Target = "nqn."
	}
	d := Discovery{Initiator: initiator(&s, m.env.Bundle().Node.Name)}
	targets, err := m.targets(ctx, &lun{san: &s, initiator: d.Initiator}, q.Discovery, instance)
	if err != nil {
		return d, err
	}
	slices.SortFunc(targets, func(a, b block.Target) int { return strings.Compare(a.Name, b.Name) })
	d.Targets, d.Partial = make([]Discovered, min(len(targets), MaxDiscovered)), len(targets) > MaxDiscovered
	var logins sync.WaitGroup
	var partial sync.Once
	for first := range discoveryLogins {
		logins.Go(func() {
			for i := first; i < len(d.Targets); i += discoveryLogins {
				t := &d.Targets[i]
				*t = m.inspect(ctx, s, d.Initiator, targets[i], instance)
				if len(t.Units) > MaxDiscovered {
					t.Units = slices.Clone(t.Units[:MaxDiscovered])
					partial.Do(func() { d.Partial = true })
				}
			}
		})
	}
	logins.Wait()
	return d, nil
}

func (m *Manager) targets(ctx context.Context, u *lun, auth iscsi.Auth, instance int) ([]block.Target, error) {
	if u.san.NVMe() {
		c := nvmeTarget(m.env, u)
		c.Instance, c.WithoutDigests = instance, true
		return nvmetcp.Discover(ctx, c)
	}
	c := iscsiTarget(m.env, u)
	c.Instance, c.Auth = instance, auth
	all, err := iscsi.Discover(ctx, c)
	if errors.Is(err, iscsi.ErrAuth) && auth.User == "" && u.san.User != "" {
		c.Auth = chap(u.san)
		return iscsi.Discover(ctx, c)
	}
	return all, err
}

// inspect lists the LUNs of a target.
func (m *Manager) inspect(ctx context.Context, s bundle.SAN, initiator string, t block.Target, instance int) Discovered {
	asked := s.Portals[0]
	host, _, _ := net.SplitHostPort(asked)
	for i, p := range t.Portals {
		if h, port, _ := net.SplitHostPort(p); net.ParseIP(h).IsUnspecified() { // it listens on all addresses
			t.Portals[i] = net.JoinHostPort(host, port)
		}
	}
	if len(t.Portals) == 0 {
		t.Portals = s.Portals
	}
	s.Target = t.Name
	if s.NVMe() && !slices.Contains(t.Portals, asked) { // the discovery controller may have its own port
		_, port, _ := net.SplitHostPort(t.Portals[0])
		s.Portals = []string{net.JoinHostPort(host, port)}
	}
	t.Portals = t.Portals[:min(len(t.Portals), bundle.MaxPortals)]
	d, u := Discovered{Target: t}, &lun{san: &s, initiator: initiator}
	if d.Units, d.Err = m.list(ctx, u, 0, instance); errors.Is(d.Err, iscsi.ErrDigests) || errors.Is(d.Err, nvmetcp.ErrDigests) {
		s.Digests, d.WithoutDigests = false, true
		d.Units, d.Err = m.list(ctx, u, 0, instance)
	}
	return d
}
