package auth

import (
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/internal/locked"
)

// Client describes where a login has come from.
type Client struct {
	Address string
	Agent   string // printable, and short
}

// manages reports whether a user may see and end a session. Nobody ends one that may do more, so a token with a
// lower role does not reach the sessions of its own user.
func (who *Identity) manages(other *Identity) bool {
	own := who.Access()
	return (who.Name == other.Name || own.All().Has(keys.RightUsers)) && own.Lacks(other.Access()) == 0
}

// Sessions lists the sessions of this node that a user may end.
func (a *Authenticator) Sessions(who *Identity) (all []v1.ListedSession) {
	a.eachSession(who, func(_ string, x v1.ListedSession) { all = append(all, x) })
	return all
}

// EndSessions ends those of Sessions that are wanted, with their streams, and returns them.
func (a *Authenticator) EndSessions(who *Identity, wanted func(v1.ListedSession) bool) (ended []v1.ListedSession) {
	a.eachSession(who, func(id string, x v1.ListedSession) {
		if wanted(x) {
			a.end(id)
			ended = append(ended, x)
		}
	})
	return ended
}

// eachSession calls f with mu held.
func (a *Authenticator) eachSession(who *Identity, f func(id string, x v1.ListedSession)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	node, now := a.keys().Name, time.Now()
	for id, s := range a.sessions {
		if !s.isListed(now) {
			continue
		}
		if other := a.identifySession(id, s); other != nil && who.manages(other) {
			f(id, v1.ListedSession{
				ID: s.name, User: other.Name, Node: node, From: s.client.Address, Client: s.client.Agent,
				Begun: s.begun.UTC().Truncate(time.Millisecond), Used: s.used.UTC().Truncate(time.Second),
				Streams: s.streams, Current: s == who.live,
			})
		}
	}
}

// BeginStream counts a stream for the session of an identity, until done is called. ended is closed when somebody
// ends the session; it is nil without one.
func (a *Authenticator) BeginStream(who *Identity) (ended <-chan struct{}, done func()) {
	s := who.live
	if s == nil {
		return nil, func() {}
	}
	locked.Do(&a.mu, func() { s.streams++ })
	return s.ended, func() { locked.Do(&a.mu, func() { s.streams-- }) }
}
