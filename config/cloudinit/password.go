package cloudinit

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/go-crypt/crypt/algorithm/shacrypt"
)

const (
	// maxPassword is in bytes. The time of SHA-512 crypt grows with the length.
	maxPassword = 256
	// hashRounds is ten times the default of crypt(3).
	hashRounds = 50_000
)

// HashPassword returns the SHA-512 crypt hash of a password, with a random salt. No error quotes the password.
func HashPassword(password string) (string, error) {
	if len(password) > maxPassword || strings.ContainsFunc(password, unicode.IsControl) {
		return "", fmt.Errorf("expected one line of at most %d bytes without control characters", maxPassword)
	}
	h, err := shacrypt.New(shacrypt.WithSHA512(), shacrypt.WithRounds(hashRounds))
	if err != nil {
		return "", err
	}
	digest, err := h.Hash(password)
	if err != nil {
		return "", err
	}
	return digest.Encode(), nil
}
