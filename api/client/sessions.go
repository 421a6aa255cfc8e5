package client

import (
	"context"
	"net/http"
	"net/url"

	"ringo/api/v1"
)

// Sessions lists the sessions on all nodes that the user may end.
func (a Access) Sessions(ctx context.Context) (v1.Sessions, error) {
	return Get[v1.Sessions](ctx, a.c, "/v1/sessions")
}

// EndSession ends a session, with its consoles and event streams.
func (a Access) EndSession(ctx context.Context, id string) (v1.EndedSessions, error) {
	return call[v1.EndedSessions](ctx, a.c, http.MethodDelete, "/v1/sessions/"+url.PathEscape(id), "", nil)
}

// EndSessionsOf ends all sessions of a user, except the one that sends the request.
func (a Access) EndSessionsOf(ctx context.Context, user string) (v1.EndedSessions, error) {
	return call[v1.EndedSessions](ctx, a.c, http.MethodDelete, "/v1/sessions?user="+url.QueryEscape(user), "", nil)
}

// Banner returns the text that precedes a login. It needs no credentials.
func (a Access) Banner(ctx context.Context) (v1.Banner, error) {
	return Get[v1.Banner](ctx, a.c, "/v1/login/banner")
}
