package keys

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha1"
	"crypto/subtle"
	"encoding/base32"
	"encoding/binary"
	"fmt"
	"net/url"
	"strings"
	"time"
)

// One-time codes have the parameters that all authenticator apps know: HMAC-SHA-1, 6 digits, 30 s.
const (
	totpSeconds   = 30
	totpKeyBytes  = 20
	leastKeyBytes = 16 // RFC 4226, section 4
)

var totpEncoding = base32.StdEncoding.WithPadding(base32.NoPadding)

// NewTOTP creates a secret for one-time codes, and the URI from which an
// authenticator app reads it.
func NewTOTP(user string) (secret, uri string) {
	key := make([]byte, totpKeyBytes)
	_, _ = rand.Read(key) // it never fails
	secret = totpEncoding.EncodeToString(key)
	return secret, "otpauth://totp/Ringo:" + url.PathEscape(user) + "?issuer=Ringo&secret=" + secret
}

// TOTPCode returns the code for a secret at a time, or "" if the secret is
// invalid.
func TOTPCode(secret string, at time.Time) string {
	key, err := totpEncoding.DecodeString(secret)
	if err != nil || len(key) < leastKeyBytes {
		return ""
	}
	h := hmac.New(sha1.New, key)
	h.Write(binary.BigEndian.AppendUint64(nil, uint64(at.Unix()/totpSeconds)))
	sum := h.Sum(nil)
	return fmt.Sprintf("%06d", binary.BigEndian.Uint32(sum[sum[len(sum)-1]&0xF:])&0x7FFF_FFFF%1_000_000)
}

// CheckTOTP accepts the code of the current time step, or of the step before or
// after it. It returns the matching step, so that the caller can refuse a code
// that was already used.
func CheckTOTP(secret, code string, now time.Time) (step int64, ok bool) {
	code = strings.ReplaceAll(code, " ", "") // apps show 123 456
	for _, off := range []time.Duration{1, 0, -1} {
		at := now.Add(off * totpSeconds * time.Second)
		if want := TOTPCode(secret, at); want != "" && subtle.ConstantTimeCompare([]byte(want), []byte(code)) == 1 {
			return at.Unix() / totpSeconds, true
		}
	}
	return 0, false
}
