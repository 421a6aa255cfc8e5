package keys

import (
	"crypto/hmac"
	"encoding/base64"
	"encoding/json"
	"slices"
	"strings"
	"time"
)

// ExternalName returns the name of a user of an LDAP or OIDC directory, such as
// corp/ann. CheckUserName refuses such names, so no local user can have one.
func ExternalName(login, user string) string { return login + "/" + user }

// SplitExternal undoes ExternalName. ok is false for the name of a local user.
func SplitExternal(name string) (login, user string, ok bool) { return strings.Cut(name, "/") }

// IsExternal reports whether a name is an ExternalName.
func IsExternal(name string) bool { return strings.Contains(name, "/") }

// Assertion is a statement by which one node vouches to another for a user whom
// only the first node has authenticated. The user never sees it. The first node
// ends the user's requests when the user's access ends.
type Assertion struct {
	Name    string    `json:"name"` // an ExternalName
	Role    string    `json:"role"`
	Tags    []string  `json:"tags,omitempty"`
	Expires time.Time `json:"expires"`
}

// AssertionPrefix begins the token of an Assertion. It is followed by the
// assertion's JSON and the HMAC-SHA256 of that text, both in base64, with a dot
// between them.
const AssertionPrefix = "ringo-assertion_"

// Assert makes the token of an assertion.
func (n *Node) Assert(a Assertion) string {
	text, _ := json.Marshal(a) // its time was made here, or read from JSON
	claims := base64.RawURLEncoding.EncodeToString(text)
	return AssertionPrefix + claims + "." + assertionSum(n.Secret, claims)
}

func assertionSum(secret []byte, claims string) string {
	return base64.RawURLEncoding.EncodeToString(derived(derived(secret, "assertion"), claims))
}

// CheckAssertion verifies a token that Assert has made, and returns its
// assertion. It is safe on untrusted input.
func (n *Node) CheckAssertion(token string, now time.Time) (a Assertion, err error) {
	claims, sum, _ := strings.Cut(strings.TrimPrefix(token, AssertionPrefix), ".")
	if !slices.ContainsFunc(n.secrets(), func(secret []byte) bool { return hmac.Equal([]byte(sum), []byte(assertionSum(secret, claims))) }) {
		return a, ErrToken
	}
	text, err := base64.RawURLEncoding.DecodeString(claims)
	if err != nil || json.Unmarshal(text, &a) != nil || !IsExternal(a.Name) || !now.Before(a.Expires) {
		return Assertion{}, ErrToken
	}
	return a, nil
}
