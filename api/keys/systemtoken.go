package keys

import (
	"crypto/hmac"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"time"
)

// A system token proves that its sender has the installation's secret: it is a node, or the PC with
// the key folder. It depends on no user, so removing one never stops the removal from spreading.
// After its prefix it has, in base64:
//
//	8 bytes   when it expires, seconds since 1970
//	the rest  who sends it, for the audit log
//	32 bytes  HMAC-SHA256 of that, by a key that is derived from the secret
const (
	systemPrefix   = "ringo-system_"
	systemHead     = 8
	systemLifetime = slack
)

// SystemToken returns a system token whose sender is the node.
func (n *Node) SystemToken() string { return systemToken(n.Secret, n.Name) }

// SystemToken returns a system token whose sender is the folder, in the name of
// the user whose certificate the folder has.
func (f *Folder) SystemToken() string {
	name := ""
	if own, err := f.readPair(UserFile); err == nil {
		name = own.Certificate.Subject.CommonName
	}
	return systemToken(f.secret, FolderSender+name)
}

// FolderSender is the prefix of the sender in a Folder's system token. No
// node's name begins with it.
const FolderSender = "/"

func systemToken(secret []byte, sender string) string {
	claims := binary.BigEndian.AppendUint64(nil, uint64(time.Now().Add(systemLifetime).Unix()))
	claims = append(claims, sender...)
	return systemPrefix + base64.RawURLEncoding.EncodeToString(append(claims, derived(derived(secret, "system token"), string(claims))...))
}

// CheckSystemToken verifies a system token, and returns its sender. It is safe
// on untrusted input.
func (n *Node) CheckSystemToken(token string, now time.Time) (sender string, ok bool) {
	claims, sum, ok := splitToken(token, systemPrefix, systemHead)
	sealedBy := func(secret []byte) bool {
		return hmac.Equal(sum, derived(derived(secret, "system token"), string(claims)))
	}
	if !ok || !slices.ContainsFunc(n.secrets(), sealedBy) || now.Unix() >= int64(binary.BigEndian.Uint64(claims)) {
		return "", false
	}
	return string(claims[systemHead:]), true
}

// Installation returns an identifier of the installation that reveals nothing
// about its secret.
func (n *Node) Installation() string { return installationOf(n.Authority, n.Secret) }

// installationOf is derived from the first secret. Later CAs have it in their certificates, so that it is
// also in the bundles that an earlier ringoctl makes of a rotated folder.
func installationOf(authority *x509.Certificate, secret []byte) string {
	if named := authority.Subject.OrganizationalUnit; len(named) > 0 {
		return named[0]
	}
	return base64.RawURLEncoding.EncodeToString(derived(secret, "installation")[:12])
}

func derived(key []byte, purpose string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(purpose))
	return h.Sum(nil)
}
