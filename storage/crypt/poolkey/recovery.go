package poolkey

import (
	"bytes"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"fmt"
	"slices"
	"strings"
	"unicode"

	"ringo/api/errcode"
)

// A recovery key is 32 random bytes, followed by the first 3 bytes of their SHA-256, in Crockford's base 32.
const (
	checkBytes = 3
	characters = (size + checkBytes) * 8 / 5
	groupSize  = 7
)

var (
	encoding   = base32.NewEncoding("0123456789ABCDEFGHJKMNPQRSTVWXYZ")
	lookalikes = strings.NewReplacer("O", "0", "I", "1", "L", "1")
)

// ErrMalformed says that a text is no recovery key. No error quotes the text.
var ErrMalformed = errcode.Invalid.New("it is not the recovery key of a pool", "")

// NewRecoveryKey returns a random recovery key.
func NewRecoveryKey() string {
	secret := make([]byte, size)
	_, _ = rand.Read(secret) // it never fails
	var groups []string
	for g := range slices.Chunk(encoding.AppendEncode(nil, withCheck(secret)), groupSize) {
		groups = append(groups, string(g))
	}
	return strings.Join(groups, "-")
}

func withCheck(secret []byte) []byte {
	sum := sha256.Sum256(secret)
	return slices.Concat(secret, sum[:checkBytes])
}

// CheckRecoveryKey returns an error unless a text is a well-formed recovery key. It ignores case, dashes and white
// space.
func CheckRecoveryKey(text string) error {
	_, err := FromRecoveryKey(text, 0)
	return err
}

// FromRecoveryKey derives a pool's key from the recovery key and the pool's ID.
func FromRecoveryKey(text string, pool uint64) (*Key, error) {
	text = lookalikes.Replace(strings.Map(func(r rune) rune {
		if r == '-' || r == '\ufeff' || unicode.IsSpace(r) {
			return -1
		}
		return unicode.ToUpper(r)
	}, text))
	if len(text) != characters {
		return nil, fmt.Errorf("%w, which has %d letters and digits, not %d", ErrMalformed, characters, len(text))
	}
	b, err := encoding.DecodeString(text)
	if err != nil || len(b) != size+checkBytes || !bytes.Equal(b, withCheck(b[:size])) {
		return nil, fmt.Errorf("%w: it has a typing error", ErrMalformed)
	}
	return newKey(derive(b[:size], fmt.Sprintf("key %016x", pool))), nil
}
