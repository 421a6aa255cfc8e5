package server

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/control/user/login"
	"ringo/frontend/server/auth"
)

const (
	methodsPath = "/v1/login/methods"
	bannerPath  = "/v1/login/banner"
	// refusalCookie tells the page why a login by OIDC has failed. In the URL, any link could put words there.
	refusalCookie = "__Host-ringo-refusal"
)

// errDirectoryDown is all that a stranger learns of a directory's failure.
var errDirectoryDown = errors.New("the directory cannot be asked; local users can still log in")

// ldapLogin answers POST /v1/login for a user of a directory.
func (s *Server) ldapLogin(w http.ResponseWriter, r *http.Request, l *v1.Login) {
	name, user, _ := keys.SplitExternal(l.User)
	g, err := s.auth.External(r.RemoteAddr, func() (*login.Grant, error) { return s.control.Logins.Password(r.Context(), name, user, l.Password) })
	session, err := s.concludeLogin(w, r, name, g, err)
	wait, throttled := errors.AsType[auth.Throttled](err)
	switch {
	case err == nil:
		reply(w, http.StatusOK, session)
	case throttled:
		refuseThrottled(w, r, wait)
	case errors.Is(err, login.ErrPasswordExpired): // the password was right, as in the next case
		refuse(w, r, http.StatusForbidden, err.Error(), "change it where you usually log in, and try again")
	case errors.Is(err, login.ErrNoGroup), errors.Is(err, login.ErrRestricted):
		refuse(w, r, http.StatusForbidden, err.Error(), "ask an administrator")
	case login.IsDenied(err):
		refuse(w, r, http.StatusUnauthorized, auth.ErrPassword.Error(), "")
	default:
		refuse(w, r, http.StatusBadGateway, errDirectoryDown.Error(), "the audit log has the reason")
	}
}

// concludeLogin records the outcome of a login at a directory, and begins the session if there was no error.
func (s *Server) concludeLogin(w http.ResponseWriter, r *http.Request, name string, g *login.Grant, err error) (session v1.Session, _ error) {
	e := s.entryOf(r, nil)
	for _, m := range s.control.Logins.Methods() {
		if m.Name == name { // what was typed may be a password
			e.Object, e.Detail = name, "by="+m.Type
		}
	}
	if g != nil {
		e.Object = g.User
	}
	if err == nil {
		session, err = s.auth.BeginExternalSession(w, clientOf(r), g)
	}
	if err != nil {
		s.audit.refused(e, "login", e.Object, err)
		return session, err
	}
	e.User = g.User
	e.By = auth.BySession
	e.Action = "login"
	e.Result = v1.AuditDone
	e.Detail += " role=" + session.Role
	if session.Tags != "" {
		e.Detail += " tags=" + strings.Join(session.Tags.List(), ",")
	}
	s.audit.record(e, session.Role)
	return session, nil
}

// noteEnded records that a directory user's session has lost its access.
func (s *Server) noteEnded(user string, why error) {
	s.audit.refused(v1.AuditEntry{User: user, By: auth.BySession}, "renew-session", user, why)
}

// beforeLogin answers the requests below /v1/login/. All of their input is untrusted.
func (s *Server) beforeLogin(w http.ResponseWriter, r *http.Request) {
	name, _, _ := strings.Cut(strings.TrimPrefix(r.URL.Path, v1.OIDCPath("")), "/")
	switch r.Method + " " + r.URL.Path {
	case "GET " + methodsPath:
		reply(w, http.StatusOK, s.control.Logins.Methods())
	case "GET " + bannerPath:
		reply(w, http.StatusOK, v1.Banner{Text: s.cfg.Node.Config.Node().Banner})
	case "GET " + v1.OIDCPath(name):
		to, err := s.control.Logins.Begin(r.Context(), s.auth.BeginFlow(w, r, name))
		if err != nil {
			_, err = s.concludeLogin(w, r, name, nil, err)
			backToPage(w, r, err)
			return
		}
		http.Redirect(w, r, to, http.StatusSeeOther)
	case "GET " + v1.OIDCRedirectPath(name):
		g, err := s.finishFlow(w, r, name)
		_, err = s.concludeLogin(w, r, name, g, err)
		backToPage(w, r, err)
	default:
		noRoute(w, r)
	}
}

func (s *Server) finishFlow(w http.ResponseWriter, r *http.Request, name string) (*login.Grant, error) {
	f, err := s.auth.ResumeFlow(w, r, name)
	if err != nil {
		return nil, err
	}
	q := r.URL.Query()
	if q.Get("code") == "" {
		return nil, login.Denied(fmt.Sprintf("the provider has refused the login: %.40q %.200q", q.Get("error"), q.Get("error_description")))
	}
	return s.auth.External(r.RemoteAddr, func() (*login.Grant, error) { return s.control.Logins.Finish(r.Context(), f, q.Get("code")) })
}

// backToPage ends a login by OIDC. The page loads without the session's cookie, and its own requests have it.
func backToPage(w http.ResponseWriter, r *http.Request, err error) {
	if err != nil {
		if _, throttled := errors.AsType[auth.Throttled](err); !throttled && !login.IsDenied(err) {
			err = errDirectoryDown
		}
		http.SetCookie(w, &http.Cookie{Name: refusalCookie, Value: url.PathEscape(err.Error()), Path: "/", MaxAge: 60, Secure: true, SameSite: http.SameSiteLaxMode})
	}
	http.Redirect(w, r, "/", http.StatusSeeOther)
}
