package logintest

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/sha256"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/url"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// Object is a JSON object.
type Object = map[string]any

// Issuer models an OpenID provider whose one user is always logged in. It has the groups in the ID token,
// refuses the scope groups, and takes each code and each refresh token once.
type Issuer struct {
	URL, CA string

	key ed25519.PrivateKey

	mu       sync.Mutex
	behavior Behavior
	codes    map[string]url.Values // the authorization requests
	refresh  map[string]bool
}

// Behavior is what an Issuer says.
type Behavior struct {
	Claims    Object // replace the usual ones of the ID token; nil: the user is removed
	Tokens    Object // replace the fields of the token response
	Discovery Object // overrides fields of the provider's discovery document
	WrongKey  bool
	// Handler takes all requests if it is not nil.
	Handler http.HandlerFunc
}

// ServeIssuer answers the connections of a listener until the test ends.
func ServeIssuer(t testing.TB, l net.Listener) *Issuer {
	_, config, ca := certificate(t)
	_, key, err := ed25519.GenerateKey(nil)
	require.NoError(t, err)
	i := &Issuer{URL: "https://" + l.Addr().String(), CA: ca, key: key, codes: map[string]url.Values{}, refresh: map[string]bool{}}
	s := &http.Server{Handler: i, ErrorLog: log.New(io.Discard, "", 0)}
	t.Cleanup(func() { _ = s.Close() })
	go s.Serve(tls.NewListener(l, config))
	return i
}

// Set replaces the behavior.
func (i *Issuer) Set(b Behavior) {
	i.mu.Lock()
	defer i.mu.Unlock()
	i.behavior = b
}

// Authorize returns the URL to which it sends a browser back that comes with the URL of an authorization request.
func (i *Issuer) Authorize(request string) *url.URL {
	i.mu.Lock()
	defer i.mu.Unlock()
	u, _ := url.Parse(request) // a test fails by the panic
	q, code := u.Query(), rand.Text()
	i.codes[code] = q
	back, _ := url.Parse(q.Get("redirect_uri"))
	back.RawQuery = (url.Values{"code": {code}, "state": {q.Get("state")}}).Encode()
	if q.Get("scope") != "openid profile email offline_access" {
		back.RawQuery = url.Values{"error": {"invalid_scope"}, "state": {q.Get("state")}}.Encode()
	}
	return back
}

var encode = base64.RawURLEncoding.EncodeToString

func with(usual, other Object) []byte {
	maps.Copy(usual, other)
	text, _ := json.Marshal(usual) // tests give strings and lists
	return text
}

// ServeHTTP implements http.Handler.
func (i *Issuer) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i.mu.Lock()
	b := i.behavior
	i.mu.Unlock()
	if b.Handler != nil {
		b.Handler(w, r)
		return
	}
	w.Header().Set("Content-Type", "application/json")
	var answer []byte
	switch r.URL.Path {
	case "/.well-known/openid-configuration":
		answer = with(Object{
			"issuer": i.URL, "authorization_endpoint": i.URL + "/authorize", "token_endpoint": i.URL + "/token", "jwks_uri": i.URL + "/keys",
			"id_token_signing_alg_values_supported": []string{"EdDSA"},
		}, b.Discovery)
	case "/keys":
		answer = with(Object{"keys": []Object{{"kty": "OKP", "crv": "Ed25519", "x": encode(i.key.Public().(ed25519.PublicKey))}}}, nil)
	case "/token":
		if _, secret, _ := r.BasicAuth(); secret != url.QueryEscape(ClientSecret) { // RFC 6749, section 5.2
			w.WriteHeader(http.StatusUnauthorized)
			answer = []byte(`{"error": "invalid_client"}`)
		} else if answer = i.tokens(r, b); answer == nil {
			w.WriteHeader(http.StatusBadRequest)
			answer = []byte(`{"error": "invalid_grant"}`)
		}
	}
	_, _ = w.Write(answer)
}

func (i *Issuer) tokens(r *http.Request, b Behavior) []byte {
	code, last, challenge := r.FormValue("code"), r.FormValue("refresh_token"), sha256.Sum256([]byte(r.FormValue("code_verifier")))
	i.mu.Lock()
	defer i.mu.Unlock()
	request := i.codes[code]
	good := i.refresh[last] || request.Get("code_challenge") == encode(challenge[:]) && request.Get("redirect_uri") == r.FormValue("redirect_uri")
	delete(i.codes, code)
	delete(i.refresh, last)
	if !good || b.Claims == nil {
		return nil
	}
	key, next := i.key, rand.Text()
	i.refresh[next] = true
	if b.WrongKey {
		key = ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	}
	claims := Object{"iss": i.URL, "aud": Client, "sub": "1", "exp": time.Now().Add(time.Hour).Unix(), "nonce": request.Get("nonce")}
	id := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(with(claims, b.Claims))
	return with(Object{"access_token": "access", "token_type": "Bearer", "refresh_token": next, "id_token": id + "." + encode(ed25519.Sign(key, []byte(id)))}, b.Tokens)
}
