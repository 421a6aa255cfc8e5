package keys

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/binary"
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

// SystemToken makes a token of the node.
func (n *Node) SystemToken() string { return systemToken(n.Secret, n.Name) }

// SystemToken makes a token of the folder, in the name of the user whose certificate it has.
func (f *Folder) SystemToken() string {
	name := ""
	if own, err := f.readPair(UserFile); err == nil {
		name = own.Certificate.Subject.CommonName
	}
	return systemToken(f.secret, FolderSender+name)
}

// FolderSender begins the sender of a Folder's system token. No node's name does.
const FolderSender = "/"

func systemToken(secret []byte, sender string) string {
	claims := binary.BigEndian.AppendUint64(nil, uint64(time.Now().Add(systemLifetime).Unix()))
	claims = append(claims, sender...)
	return systemPrefix + base64.RawURLEncoding.EncodeToString(append(claims, derived(derived(secret, "system token"), string(claims))...))
}

// CheckSystemToken gives the sender of a system token. It may come from anybody.
func (n *Node) CheckSystemToken(token string, now time.Time) (sender string, ok bool) {
	claims, sum, ok := splitToken(token, systemPrefix, systemHead)
	if !ok || !hmac.Equal(sum, derived(derived(n.Secret, "system token"), string(claims))) || now.Unix() >= int64(binary.BigEndian.Uint64(claims)) {
		return "", false
	}
	return string(claims[systemHead:]), true
}

// Installation identifies the installation, and tells nothing of its secret.
func (n *Node) Installation() string {
	return base64.RawURLEncoding.EncodeToString(derived(n.Secret, "installation")[:12])
}

func derived(key []byte, purpose string) []byte {
	h := hmac.New(sha256.New, key)
	h.Write([]byte(purpose))
	return h.Sum(nil)
}
