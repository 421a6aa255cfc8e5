package login

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"

	"ringo/api/bundle"
	"ringo/api/keys"
)

const (
	// checkTime is the interval at which a directory is asked about each session, and retryTime that after a failure.
	checkTime = time.Minute
	retryTime = 20 * time.Second
	// Lifetime is how long a grant holds after the start of its last successful check. Streams notice
	// the end within 15 s, so that a user is out within five minutes.
	Lifetime = 4 * time.Minute
	// maxName bounds a user's name in a directory, in bytes.
	maxName = 128
)

// ErrUnconfirmed ends a grant whose directory has not answered.
var ErrUnconfirmed = fmt.Errorf("the directory has not confirmed the user for %v", Lifetime)

// account is a user as a directory describes one.
type account struct {
	name   string
	id     string   // distinguishes the user from a later one with the same name
	groups []string // the user's groups, limited to the ones in the definition
	// received describes the groups that an OIDC provider sent.
	received string
}

// lookUp asks a directory about the user of a grant again. Only one call runs at a time.
type lookUp func(context.Context, directory) (account, error)

// Grant is the access of one login. It holds while the directory keeps confirming it. Any goroutine may use it.
type Grant struct {
	// User is a keys.ExternalName.
	User string

	manager *Manager
	origin  *bundle.Login // the definition at the login
	id      string
	again   lookUp

	mu        sync.Mutex // guards what follows
	groups    []string
	confirmed time.Time
	due       time.Time // of the next check
	checking  bool
	ended     error
}

// grant concludes a login that began at a time.
func (d directory) grant(a account, began time.Time, again lookUp) (*Grant, error) {
	if !validName(a.name) {
		return nil, Denied(fmt.Sprintf("the user's name in the directory is not 1 to %d bytes of printable text", maxName))
	}
	g := &Grant{
		User: keys.ExternalName(d.Name, a.name), manager: d.manager, origin: d.Login, id: a.id, again: again,
		groups: a.groups, confirmed: began, due: began.Add(checkTime),
	}
	_, _, err := g.Rights()
	return g, err
}

func validName(name string) bool {
	return name != "" && len(name) <= maxName && utf8.ValidString(name) && !strings.ContainsFunc(name, func(r rune) bool { return !unicode.IsPrint(r) })
}

// directory returns the present definition, if that still is of the same users.
func (g *Grant) directory() (directory, error) {
	d, err := g.manager.find(g.origin.Name)
	if err == nil && (d.OIDC != g.origin.OIDC || d.Client != g.origin.Client || d.Base != g.origin.Base) {
		err = ErrNoLogin
	}
	return d, err
}

// Rights returns the user's role by the present definition, or why the grant has ended. An end is final.
func (g *Grant) Rights() (role string, tags []string, err error) {
	d, err := g.directory()
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case g.ended != nil:
	case err != nil:
		g.ended = err
	case time.Since(g.confirmed) >= Lifetime:
		g.ended = ErrUnconfirmed
	default:
		if role, tags = rights(d.Groups, g.groups); role == "" {
			g.ended = ErrNoGroup
		}
	}
	return role, tags, g.ended
}

// Due returns the check that is due, or nil. The caller must run it.
func (g *Grant) Due() (check func(context.Context)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.checking || g.ended != nil || time.Now().Before(g.due) {
		return nil
	}
	g.checking = true
	return g.check
}

func (g *Grant) check(ctx context.Context) {
	var a account
	var began time.Time
	d, err := g.directory()
	if err == nil {
		err = d.ask(ctx, d.checks, checkTime, func(ctx context.Context) (err error) {
			began = time.Now()
			a, err = g.again(ctx, d)
			return err
		})
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.checking = false
	switch {
	case IsDenied(err):
		g.ended = err
	case err != nil:
		g.due = time.Now().Add(retryTime)
	case a.id != g.id:
		g.ended = ErrNoUser
	default:
		g.groups, g.confirmed, g.due = a.groups, began, began.Add(checkTime)
	}
}

// rights returns the highest role of a user's groups, or "". It is limited to the tags of all groups with
// that role, unless one of them has none.
func rights(defined []bundle.LoginGroup, groups []string) (role string, tags []string) {
	for _, g := range defined {
		switch {
		case !slices.Contains(groups, g.Name):
		case role == "" || !keys.Allows(role, g.Role):
			role, tags = g.Role, g.Tags
		case g.Role != role:
		case len(tags) == 0 || len(g.Tags) == 0:
			tags = nil
		default:
			tags = slices.Concat(tags, g.Tags)
		}
	}
	return role, slices.Compact(slices.Sorted(slices.Values(tags)))
}
