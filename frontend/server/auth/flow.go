package auth

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"net/http"
	"strconv"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/control/user/login"
)

const (
	// flowCookie binds a login by OIDC to the browser that has begun it. Unlike the session's cookie it is
	// Lax, or it would not come with the provider's redirect.
	flowCookie = "__Host-ringo-flow"
	// flowTime is how long a user may take at the provider.
	flowTime = 10 * time.Minute

	errNoFlow login.Denied = "this browser has not begun the login, or has taken too long"
)

// BeginFlow starts a login by OIDC. The node keeps nothing of it: all values derive from the cookie.
func (a *Authenticator) BeginFlow(w http.ResponseWriter, r *http.Request, name string) login.Flow {
	seed := strconv.FormatInt(time.Now().Add(flowTime).Unix(), 10) + "." + rand.Text()
	setFlowCookie(w, seed, int(flowTime/time.Second))
	return a.flow(r, name, seed)
}

// ResumeFlow returns the login that a provider's redirect belongs to.
func (a *Authenticator) ResumeFlow(w http.ResponseWriter, r *http.Request, name string) (login.Flow, error) {
	c, err := r.Cookie(flowCookie)
	if err != nil {
		return login.Flow{}, errNoFlow
	}
	text, _, _ := strings.Cut(c.Value, ".")
	end, _ := strconv.ParseInt(text, 10, 64)
	f := a.flow(r, name, c.Value)
	if time.Now().Unix() >= end || !hmac.Equal([]byte(f.State), []byte(r.URL.Query().Get("state"))) {
		return login.Flow{}, errNoFlow
	}
	setFlowCookie(w, "", -1)
	return f, nil
}

// flow builds the OIDC flow. It takes the redirect's host from the request, so
// each node has its own redirect URI. The provider accepts only the URIs that
// are registered with it.
func (a *Authenticator) flow(r *http.Request, name, seed string) login.Flow {
	derive := func(purpose string) string {
		h := hmac.New(sha256.New, []byte(a.flowKey))
		h.Write([]byte(purpose + " " + name + " " + seed))
		return base64.RawURLEncoding.EncodeToString(h.Sum(nil))
	}
	return login.Flow{
		Login: name, Redirect: "https://" + r.Host + v1.OIDCRedirectPath(name),
		State: derive("state"), Nonce: derive("nonce"), Verifier: derive("verifier"),
	}
}

func setFlowCookie(w http.ResponseWriter, value string, seconds int) {
	http.SetCookie(w, &http.Cookie{Name: flowCookie, Value: value, Path: "/", MaxAge: seconds, Secure: true, HttpOnly: true, SameSite: http.SameSiteLaxMode})
}
