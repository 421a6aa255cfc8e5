package sessions

import (
	"context"
	"net/http"
	"net/url"
	"slices"

	"ringo/api/client"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/user/users"
)

// Members reaches the sessions of the other members. It is safe for concurrent use.
type Members struct{ Cluster *peers.Cluster }

const ownPath = "/v1/sessions?local=true"

// List returns the sessions that a user may end, and a warning for each member that has not said.
func (m *Members) List(ctx context.Context, u users.User) (all v1.Sessions) {
	for a := range peers.AskAll(ctx, m.Cluster, u, listOwn) {
		if a.Err != nil {
			all.Warnings = append(all.Warnings, "the sessions of node "+a.Node+" are missing: "+why(a.Err))
		}
		all.Sessions = append(all.Sessions, a.Value.Sessions...)
	}
	slices.Sort(all.Warnings)
	return all
}

func listOwn(ctx context.Context, api peers.API) (v1.Sessions, error) {
	return client.Get[v1.Sessions](ctx, api.Client, ownPath)
}

// Choice selects one session by its ID, or else all sessions of a user.
type Choice struct{ ID, User string }

// Has reports whether a session is chosen. A user's sessions do not include the one that asks.
func (c Choice) Has(s v1.ListedSession) bool {
	if c.ID != "" {
		return s.ID == c.ID
	}
	return s.User == c.User && !s.Current
}

func (c Choice) path() string {
	if c.ID != "" {
		return "/v1/sessions/" + url.PathEscape(c.ID) + "?local=true"
	}
	return ownPath + "&user=" + url.QueryEscape(c.User)
}

// End ends the chosen sessions. It looks first, so that only the members that have one record the request.
func (m *Members) End(ctx context.Context, u users.User, c Choice) (all v1.EndedSessions) {
	end := func(ctx context.Context, api peers.API) (done v1.EndedSessions, err error) {
		own, err := listOwn(ctx, api)
		if err == nil && slices.ContainsFunc(own.Sessions, c.Has) {
			err = api.Do(ctx, http.MethodDelete, c.path(), "", nil, &done)
		}
		return done, err
	}
	for a := range peers.AskAll(ctx, m.Cluster, u, end) {
		if a.Err != nil && v1.CodeOf(a.Err) != errcode.NotFound { // else it has ended meanwhile
			all.Warnings = append(all.Warnings, "sessions at node "+a.Node+" may go on: "+why(a.Err))
		}
		all.Ended = append(all.Ended, a.Value.Ended...)
	}
	slices.Sort(all.Warnings)
	return all
}

func why(err error) string {
	if v1.CodeOf(err) == errcode.NoRoute {
		return "it runs an earlier release, which neither lists nor ends sessions"
	}
	return fault.Summary(err)
}
