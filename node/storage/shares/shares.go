package shares

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/limits"
	"ringo/node/errdefs"
	"ringo/storage/share"
	"ringo/storage/share/mount"
)

// ErrNoShare says that ringo.yaml has no share of a name.
var ErrNoShare = errcode.NotFound.Suggest("no such share", remedy.ListShares)

// Env is what a Manager needs.
type Env struct {
	Life   context.Context
	Bundle func() *bundle.Bundle // nil before the node has one
	Dial   share.Dialer
	Open   func(share.Config) (share.FS, error) // nil: mount.Open
}

// Manager has the node's clients of shares. Any goroutine may use it. Opening never waits for a server.
type Manager struct {
	env Env

	mu      sync.Mutex
	current map[string]*client // by the share's name
	handles map[*handle]bool
	closed  bool
	known   map[string]knownISO  // by full name
	silent  map[string]time.Time // when a share has last failed to answer a probe
	failing map[string]error     // why a share has failed its last check
}

// client is the file system of one definition of a share.
type client struct {
	share.FS
	def  bundle.Share
	refs int // its handles, and one while it is current
}

// handle is one user's reference to a client.
type handle struct {
	*client
	manager *Manager
	user    string
}

// NewManager makes a manager without connections.
func NewManager(env Env) *Manager {
	if env.Open == nil {
		env.Open = mount.Open
	}
	return &Manager{
		env: env, current: map[string]*client{}, handles: map[*handle]bool{},
		known: map[string]knownISO{}, silent: map[string]time.Time{}, failing: map[string]error{},
	}
}

// Config returns the configuration with which this node reaches a URL.
func (m *Manager) Config(url, password string) (share.Config, error) {
	a, err := share.ParseURL(url)
	return share.Config{Address: a, Password: password, Dial: m.env.Dial}, err
}

// Connect returns a new, unshared client for a URL, which need not be in ringo.yaml. The caller closes it.
func (m *Manager) Connect(url, password string) (share.FS, error) {
	c, err := m.Config(url, password)
	if err != nil {
		return nil, err
	}
	return m.env.Open(c)
}

// NameOf returns the share of a file's full name.
func NameOf(full string) string {
	name, _, _ := strings.Cut(full, "/")
	return name
}

// Defined returns the shares of ringo.yaml.
func (m *Manager) Defined() []bundle.Share {
	if b := m.env.Bundle(); b != nil {
		return b.Shares
	}
	return nil
}

// Find returns the definition of a share.
func (m *Manager) Find(name string) (*bundle.Share, error) {
	if b := m.env.Bundle(); b != nil && b.Share(name) != nil {
		return b.Share(name), nil
	}
	return nil, fmt.Errorf("%w: %s", ErrNoShare, limits.Quote(name))
}

// Open returns a share as it is defined now. A later change of its URL or secret does not affect the result. The caller
// closes it, which does not disturb other users.
//
// user, such as "VM web", keeps the share from being removed while it is open. It is "" for a short use.
func (m *Manager) Open(name, user string) (share.FS, error) {
	m.Apply()
	m.mu.Lock()
	defer m.mu.Unlock()
	def, err := m.Find(name)
	switch {
	case err != nil:
		return nil, err
	case m.closed:
		return nil, errdefs.ErrClosing
	}
	c := m.current[name]
	if c == nil {
		fs, err := m.Connect(def.URL, def.Secret)
		if err != nil {
			return nil, fmt.Errorf("share %s: %w", name, err)
		}
		c = &client{FS: fs, def: *def, refs: 1}
		m.current[name] = c
	}
	c.refs++
	h := &handle{c, m, user}
	m.handles[h] = true
	return h, nil
}

// Close implements share.FS.
func (h *handle) Close() {
	m := h.manager
	m.mu.Lock()
	last := m.handles[h] && h.release()
	delete(m.handles, h)
	m.mu.Unlock()
	if last {
		go h.FS.Close() // it may wait for the server
	}
}

// release drops a reference, and reports whether it was the last. The manager's lock is held.
func (c *client) release() bool {
	c.refs--
	return c.refs == 0
}

// Users returns who has a share open, sorted.
func (m *Manager) Users(name string) (all []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for h := range m.handles {
		if h.def.Name == name && h.user != "" {
			all = append(all, h.user)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// Check refuses a new ringo.yaml that would remove a share which is in use.
func (m *Manager) Check(next *bundle.Bundle) error {
	for _, s := range m.Defined() {
		if users := m.Users(s.Name); next.Share(s.Name) == nil && len(users) > 0 {
			return fmt.Errorf("the share %s is %w by %s", s.Name, errdefs.ErrInUse, strings.Join(users, ", "))
		}
	}
	return nil
}

// Apply retires the clients of shares that ringo.yaml has changed or removed. Each ends with its last user.
func (m *Manager) Apply() {
	m.mu.Lock()
	defer m.mu.Unlock()
	for name, c := range m.current {
		if now, err := m.Find(name); err != nil || now.URL != c.def.URL || now.Secret != c.def.Secret {
			maps.DeleteFunc(m.known, func(full string, _ knownISO) bool { return NameOf(full) == name })
			delete(m.silent, name)
			delete(m.failing, name)
			delete(m.current, name)
			if c.release() {
				go c.FS.Close() // the caller may hold the configuration's lock
			}
		}
	}
}

// Close ends all clients, including the ones that are in use.
func (m *Manager) Close() {
	m.mu.Lock()
	all := map[*client]bool{}
	for _, c := range m.current {
		all[c] = true
	}
	for h := range m.handles {
		all[h.client] = true
	}
	m.closed = true
	clear(m.current)
	clear(m.handles)
	m.mu.Unlock()
	var closing sync.WaitGroup
	for c := range all {
		closing.Go(c.FS.Close)
	}
	closing.Wait()
}
