package login

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/outbound"
	"ringo/internal/limits"
	"ringo/internal/locked"
)

const (
	// timeout bounds all that one login or one check asks of a directory.
	timeout = 20 * time.Second
	// maxLogins and maxChecks are how many of each a directory is asked for at a time. They are apart, so
	// that strangers cannot keep the node from checking the sessions.
	maxLogins, maxChecks = 4, 8
	// queueTime is how long a login waits for its turn.
	queueTime = 2 * time.Second
	// maxAnswer is how many bytes are read of an LDAP connection, or of an HTTP response.
	maxAnswer = 256 << 10
)

// Denied is a directory's definite answer that a user has no access. Any other error leaves that open.
type Denied string

func (d Denied) Error() string { return string(d) }

// The usual refusals.
const (
	ErrPassword Denied = "the directory does not accept the password"
	ErrNoUser   Denied = "the directory has no such user"
	ErrDisabled Denied = "the account is disabled or has expired"
	ErrNoGroup  Denied = "the user is in no group that has a role"
	ErrNoLogin  Denied = "the node has no such directory"

	// A directory returns these two only if the password is correct.
	ErrPasswordExpired Denied = "the password has expired or must be changed"
	ErrRestricted      Denied = "the account may not log in at this time or from this computer"
)

// IsDenied reports whether an error is a Denied.
func IsDenied(err error) bool {
	_, ok := errors.AsType[Denied](err)
	return ok
}

// userFailure is an error that affects one user, while the directory otherwise works.
type userFailure struct{ error }

// ErrBusy says that a directory has too many unanswered logins.
var ErrBusy = errors.New("too many logins are waiting for the directory")

// Config has the dependencies of a Manager.
type Config struct {
	Logins func() []bundle.Login // the present definitions
	Secret func(name string) (string, error)
	Dial   outbound.Dialer
	Warnf  func(format string, args ...any)
}

// Manager talks to the directories of a node. Any goroutine may use it.
type Manager struct {
	cfg Config

	mu     sync.Mutex // guards states, and their fields but the channels
	states map[string]*state
}

// state is what the node remembers of a directory.
type state struct {
	logins, checks chan struct{} // semaphores
	problem        string
	asked          time.Time // when the last request ended, or when this state was created
	tokensFail     bool      // the token endpoint has answered the last request with an error
	server         int       // the index of the LDAP server that is asked first
	provider       *provider
}

// New makes a manager. It starts no goroutine.
func New(c Config) *Manager { return &Manager{cfg: c, states: map[string]*state{}} }

// directory is a definition with its state.
type directory struct {
	*bundle.Login
	*state
	manager *Manager
}

func (m *Manager) find(name string) (directory, error) {
	all := m.cfg.Logins()
	index := func(name string) int {
		return slices.IndexFunc(all, func(l bundle.Login) bool { return l.Name == name })
	}
	i := index(name)
	if i < 0 {
		return directory{}, ErrNoLogin
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.states[name] == nil {
		maps.DeleteFunc(m.states, func(name string, _ *state) bool { return index(name) < 0 })
		m.states[name] = &state{logins: make(chan struct{}, maxLogins), checks: make(chan struct{}, maxChecks), asked: time.Now()}
	}
	return directory{&all[i], m.states[name], m}, nil
}

// Methods lists the directories for the login page.
func (m *Manager) Methods() []v1.LoginMethod {
	all := []v1.LoginMethod{}
	for _, l := range m.cfg.Logins() {
		method := v1.LoginMethod{Name: l.Name, Type: v1.LoginLDAP}
		if l.OIDC != "" {
			method.Type = v1.LoginOIDC
		}
		all = append(all, method)
	}
	return all
}

// Problem is why the last request to a directory has failed, or "".
func (m *Manager) Problem(name string) string {
	m.mu.Lock()
	defer m.mu.Unlock()
	if s := m.states[name]; s != nil {
		return s.problem
	}
	return ""
}

// Test reaches a directory. If a user of an LDAP directory is named, it says what a login would give.
func (m *Manager) Test(ctx context.Context, name, user string) (found v1.DirectoryUser, err error) {
	d, err := m.find(name)
	if err != nil {
		return found, err
	}
	if d.OIDC != "" && user != "" {
		return found, Denied("an OIDC provider tells of a user only at a login")
	}
	err = d.ask(ctx, d.logins, queueTime, func(ctx context.Context) error {
		if d.OIDC != "" {
			return d.testClient(ctx)
		}
		return d.withLDAP(ctx, func(c *ldapConn) error {
			if user == "" {
				return c.checkGroups()
			}
			a, err := c.lookUp(user, nil)
			found.User, found.Groups = a.name, a.groups
			found.Role, found.Tags = rights(d.Groups, a.groups)
			return err
		})
	})
	return found, err
}

// ask runs f with a place of a semaphore and within timeout, and notes whether the directory has failed.
func (d directory) ask(ctx context.Context, places chan struct{}, patience time.Duration, f func(context.Context) error) error {
	select {
	case places <- struct{}{}:
		defer func() { <-places }()
	case <-time.After(patience):
		return ErrBusy
	case <-ctx.Done():
		return ctx.Err()
	}
	bounded, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	err, problem := f(bounded), ""
	if ctx.Err() != nil { // the client has left, which says nothing of the directory
		return err
	}
	if _, ofUser := errors.AsType[userFailure](err); err != nil && !IsDenied(err) && !ofUser {
		problem = limits.Cut(err.Error(), limits.ProblemText)
		err = fmt.Errorf("directory %s: %s", d.Name, problem)
	}
	news := false
	locked.Do(&d.manager.mu, func() {
		news = d.problem == "" && problem != ""
		d.problem, d.asked = problem, time.Now()
	})
	if news {
		d.manager.cfg.Warnf("directory %s fails: %q", d.Name, problem)
	}
	return err
}

func (d directory) outbound() outbound.Config {
	return outbound.Config{Dial: d.manager.cfg.Dial, CA: d.CA, Proxy: d.Proxy, Idle: timeout}
}

// secret is the password of the node's account or the client's secret; "" if the definition names none.
func (d directory) secret() (string, error) {
	if d.Secret == "" {
		return "", nil
	}
	return d.manager.cfg.Secret(d.Secret)
}
