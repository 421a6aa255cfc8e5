package keys

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
)

// A token is its prefix and, in base64, its claims with their authentication code:
//
//	8 bytes   when it expires, seconds since 1970
//	1 byte    role, as the index in tokenRoles
//	the rest  name of the user; for the role export then a colon and its tags, with commas between them
//	32 bytes  HMAC-SHA256 of the claims and the hash of the user's password
//
// So every node of the installation accepts it without having heard of it, and a new password ends
// all tokens of a user. The Directory has a Token for its name and its revocation.
const (
	tokenPrefix = "ringo_"
	tokenHead   = 9
	maxToken    = 1600
)

// tokenRoles never change their places.
var tokenRoles = []string{v1.RoleView, v1.RoleOperate, v1.RoleAdminister, v1.RoleMonitor, v1.RoleExport, v1.RoleOwn}

// LimitedRole combines a token's role with the tags that limit it, in the form
// that NewToken takes. Only the role export has tags of its own. They are part
// of the role's text, so that earlier versions preserve them in a Token.
func LimitedRole(role string, tags []string) string {
	if role != v1.RoleExport || len(tags) == 0 {
		return role
	}
	return role + ":" + strings.Join(tags, ",")
}

// SplitRole undoes LimitedRole.
func SplitRole(limited string) (role string, tags []string) {
	role, list, ok := strings.Cut(limited, ":")
	if ok {
		tags = strings.Split(list, ",")
	}
	return role, tags
}

var (
	// ErrToken is the error for a token that is invalid, for whatever reason.
	ErrToken = errors.New("the token is not good, or not any more")
	// ErrRevoked is the error for a token that would be valid, but was revoked.
	ErrRevoked = errors.New("the token was revoked")
)

// Token is the record of a token. The token itself cannot be derived from the
// record.
type Token struct {
	ID      string    `json:"id"` // see TokenID
	Name    string    `json:"name,omitempty"`
	User    string    `json:"user"`
	Role    string    `json:"role"`
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	Revoked bool      `json:"revoked,omitempty"`

	// UserID and Password identify the user and the password to which the token
	// is bound.
	UserID   string `json:"user-id,omitempty"`
	Password Stamp  `json:"password,omitempty"`
}

func (t Token) merge(o Token) Token {
	if c := o.Created.Compare(t.Created); c < 0 || c == 0 && o.Name < t.Name { // the same token, issued on two nodes
		t.Name, t.Created = o.Name, o.Created
	}
	t.Revoked = t.Revoked || o.Revoked
	return t
}

// TokenID identifies a token in lists and logs.
func TokenID(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:8])
}

// Token returns the record with the given ID, or nil.
func (d Directory) Token(id string) *Token {
	if i := slices.IndexFunc(d.Tokens, func(t Token) bool { return t.ID == id }); i >= 0 {
		return &d.Tokens[i]
	}
	return nil
}

// Issued reports whether t is the record of a token that is bound to its user's
// current password, and to a secret that is still accepted.
func (n *Node) Issued(t *Token) bool {
	u := n.User(t.User)
	return u != nil && slices.ContainsFunc(n.secrets(), func(secret []byte) bool { return TokenID(newToken(secret, u, t.Role, t.Expires)) == t.ID })
}

// NewToken makes a token for a user. Equal arguments give equal tokens.
func (n *Node) NewToken(u *User, role string, end time.Time) string {
	return newToken(n.Secret, u, role, end)
}

func newToken(secret []byte, u *User, role string, end time.Time) string {
	claims := binary.BigEndian.AppendUint64(nil, uint64(end.Unix()))
	plain, _ := SplitRole(role)
	claims = append(claims, byte(slices.Index(tokenRoles, plain)))
	claims = append(claims, u.Name+role[len(plain):]...)
	return tokenPrefix + base64.RawURLEncoding.EncodeToString(append(claims, seal(secret, claims, u)...))
}

func seal(secret, claims []byte, u *User) []byte {
	h := hmac.New(sha256.New, secret)
	h.Write(claims)
	h.Write([]byte{0})
	h.Write([]byte(u.Password))
	if claims[tokenHead-1] >= byte(slices.Index(tokenRoles, v1.RoleMonitor)) {
		h.Write([]byte{0}) // versions without that role refuse the token
	}
	return h.Sum(nil)
}

// splitToken decodes a token that has a prefix, and at least so many bytes of claims.
func splitToken(token, prefix string, least int) (claims, sum []byte, ok bool) {
	text, ok := strings.CutPrefix(token, prefix)
	// The decoder skips line breaks, which would give a revoked token another ID.
	if !ok || len(text) > maxToken || strings.ContainsAny(text, "\r\n") {
		return nil, nil, false
	}
	all, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(all) < least+sha256.Size {
		return nil, nil, false
	}
	return all[:len(all)-sha256.Size], all[len(all)-sha256.Size:], true
}

// CheckToken verifies a token, and returns its user, its LimitedRole and its
// expiry. It is safe on untrusted input. With ErrRevoked it also returns the
// user.
func (n *Node) CheckToken(token string, now time.Time) (u *User, role string, end time.Time, err error) {
	claims, sum, ok := splitToken(token, tokenPrefix, tokenHead)
	if !ok {
		return nil, "", end, ErrToken
	}
	name, tags := SplitRole(string(claims[tokenHead:]))
	u = n.User(name)
	sealedBy := func(secret []byte) bool { return hmac.Equal(sum, seal(secret, claims, u)) }
	if u == nil || !slices.ContainsFunc(n.secrets(), sealedBy) || int(claims[tokenHead-1]) >= len(tokenRoles) {
		return nil, "", end, ErrToken
	}
	end = time.Unix(int64(binary.BigEndian.Uint64(claims)), 0)
	role = tokenRoles[claims[tokenHead-1]]
	if !now.Before(end) {
		return nil, "", end, ErrToken
	}
	if t := n.Token(TokenID(token)); t != nil && t.Revoked {
		return u, "", end, ErrRevoked
	}
	switch {
	case len(n.GroupsOf(u)) > 0: // the role only limits the user's Access
		if role == v1.RoleExport && !n.Access(u).All().Has(restOfExport) {
			return nil, "", end, ErrToken
		}
	case role == v1.RoleOwn && u.Role == v1.RoleAdminister: // an administrator has no tags that would define the owned VMs
		role = v1.RoleOperate
	case Allows(u.Role, role):
	case role == v1.RoleExport: // no lower role is a part of it
		return nil, "", end, ErrToken
	default:
		role = u.Role // it was taken from the user since
	}
	return u, LimitedRole(role, tags), end, nil
}
