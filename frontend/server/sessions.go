package server

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/keys"
	v1 "ringo/api/v1"
	"ringo/control/user/sessions"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/proxy"
	"ringo/internal/limits"
	"ringo/node/log"
)

// OnlyHere is the input of an operation that otherwise concerns all members.
type OnlyHere struct {
	Local bool `query:"local" doc:"leave out the other members of the cluster"`
}

func (s *Server) sessionRoutes(r *routes) {
	add(r, v1.RoleMonitor, personal(operation(http.MethodGet, "/v1/sessions", "list-sessions", "List the user's sessions on all nodes; for an administrator, those of all users")),
		func(ctx context.Context, in *OnlyHere) (*body[v1.Sessions], error) {
			var all v1.Sessions
			if !in.Local {
				all = s.control.Sessions.List(ctx, userOf(ctx))
			}
			all.Sessions = newestFirst(all.Sessions, s.auth.Sessions(auth.From(ctx)))
			return bodyOf(all, nil)
		})
	add(r, v1.RoleMonitor, personal(operation(http.MethodDelete, "/v1/sessions", "end-sessions", "End a user's sessions on all nodes, except the one that asks")),
		func(ctx context.Context, in *struct {
			OnlyHere
			User string `query:"user" minLength:"1" maxLength:"192" required:"true"`
		}) (*body[v1.EndedSessions], error) {
			noteAudit(ctx, in.User, "")
			if err := s.checkSessionsOf(auth.From(ctx), in.User); err != nil {
				return nil, err
			}
			return bodyOf(s.endSessions(ctx, sessions.Choice{User: in.User}, in.Local), nil)
		})
	add(r, v1.RoleMonitor, personal(operation(http.MethodDelete, "/v1/sessions/{id}", "end-session", "End a session, with its consoles and event streams")),
		func(ctx context.Context, in *struct {
			OnlyHere
			ID string `path:"id" maxLength:"32"`
		}) (*body[v1.EndedSessions], error) {
			done := s.endSessions(ctx, sessions.Choice{ID: in.ID}, in.Local)
			switch {
			case len(done.Ended) > 0:
				return bodyOf(done, nil)
			case len(done.Warnings) > 0:
				return nil, errcode.PeerFailed.New("no node that answers has the session "+limits.Quote(in.ID)+"; "+strings.Join(done.Warnings, "; "), "try again later")
			}
			return nil, errcode.NotFound.Suggest("there is no session "+limits.Quote(in.ID), remedy.ListSessions)
		})
}

// checkSessionsOf refuses a request that could end no session of a user, so that it does not seem to have worked.
func (s *Server) checkSessionsOf(who *auth.Identity, user string) error {
	k := s.control.Users.Keys()
	local := k.User(user)
	switch {
	case user != who.Name && !who.Access().All().Has(keys.RightUsers):
		return errcode.Forbidden.New(who.Name+" may not end the sessions of other users", "ask an administrator")
	case local == nil && !keys.IsExternal(user):
		return errcode.NotFound.Suggest("there is no user "+limits.Quote(user), remedy.ListUsers)
	case local != nil && who.Access().Lacks(k.Access(local)) != 0:
		return errcode.Forbidden.New("the sessions of "+user+" have rights that this request lacks", "ask an administrator")
	}
	return nil
}

func (s *Server) endSessions(ctx context.Context, c sessions.Choice, local bool) (done v1.EndedSessions) {
	own := s.auth.EndSessions(auth.From(ctx), c.Has)
	if !local && (c.ID == "" || len(own) == 0) {
		done = s.control.Sessions.End(ctx, userOf(ctx), c)
	}
	done.Ended = newestFirst(done.Ended, own)
	for _, x := range done.Ended[:min(len(done.Ended), maxAuditedSessions)] {
		addAuditDetail(ctx, "ended="+x.User+"@"+x.Node+"/"+x.ID)
	}
	return done
}

const maxAuditedSessions = 8

// newestFirst joins two lists. The result is not nil.
func newestFirst(some, more []v1.ListedSession) []v1.ListedSession {
	all := append(append([]v1.ListedSession{}, some...), more...)
	slices.SortFunc(all, func(a, b v1.ListedSession) int { return cmp.Or(b.Begun.Compare(a.Begun), cmp.Compare(a.ID, b.ID)) })
	return all
}

// maxAgent is how much of a User-Agent a session keeps.
const maxAgent = 160

func clientOf(r *http.Request) auth.Client {
	return auth.Client{Address: proxy.Address(r), Agent: log.Printable(limits.Cut(r.UserAgent(), maxAgent))}
}
