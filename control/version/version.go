package version

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"strings"
)

// NewID returns a random identifier.
func NewID() string { return strings.ToLower(rand.Text()[:12]) }

// Of hashes values into a version.
func Of(values ...any) string {
	text, err := json.Marshal(values)
	if err != nil {
		panic(err) // callers pass plain data
	}
	sum := sha256.Sum256(text)
	return hex.EncodeToString(sum[:8])
}

// Precondition refuses a change unless the caller has seen the current version. nil accepts any.
type Precondition func(current string) error

// Check applies the precondition.
func (p Precondition) Check(current string) error {
	if p == nil {
		return nil
	}
	return p(current)
}
