package keys

import (
	"crypto/pbkdf2"
	"crypto/rand"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"
)

// Rounds of PBKDF2. A generated password is too long to guess, however cheap a
// guess is. A password that a person chose needs each guess to be expensive.
const (
	roundsGenerated = 10_000
	roundsChosen    = 600_000
	maxRounds       = 10_000_000
)

// ErrPassword says that a stored password is in no known form.
var ErrPassword = errors.New("broken password entry")

// NewPassword generates a password of 100 random bits, and returns it with the
// hash to store.
func NewPassword() (password, kept string) {
	text := strings.ToLower(rand.Text())
	password = strings.Join([]string{text[:5], text[5:10], text[10:15], text[15:20]}, "-")
	return password, keep(password, roundsGenerated)
}

// KeepPassword returns the hash to store for a password that a person chose.
func KeepPassword(password string) string { return keep(password, roundsChosen) }

// FirstPassword returns the hash of the password that an administrator has
// chosen for a new user. If chosen is empty, it generates a password and
// returns that too.
func FirstPassword(chosen string) (generated, kept string, err error) {
	const least, most = 12, 256 // as in v1.PasswordChange
	if chosen == "" {
		generated, kept = NewPassword()
		return generated, kept, nil
	}
	if n := utf8.RuneCountInString(chosen); n < least || n > most {
		return "", "", fmt.Errorf("the password has %d characters, expected %d to %d", n, least, most)
	}
	return "", KeepPassword(chosen), nil
}

const passwordForm = "pbkdf2-sha256"

var encoding = base64.RawStdEncoding

func keep(password string, rounds int) string {
	salt := make([]byte, 16)
	_, _ = rand.Read(salt) // it never fails
	return fmt.Sprintf("%s$%d$%s$%s", passwordForm, rounds,
		encoding.EncodeToString(salt), encoding.EncodeToString(derive(password, salt, rounds)))
}

func derive(password string, salt []byte, rounds int) []byte {
	sum, err := pbkdf2.Key(sha256.New, password, salt, rounds, sha256.Size)
	if err != nil {
		panic(err) // only for lengths that no hash has
	}
	return sum
}

// CheckPassword reports whether password matches the stored hash kept.
func CheckPassword(password, kept string) bool {
	salt, sum, rounds, err := open(kept)
	return err == nil && subtle.ConstantTimeCompare(derive(password, salt, rounds), sum) == 1
}

// open takes a kept password apart.
func open(kept string) (salt, sum []byte, rounds int, err error) {
	form, rest, _ := strings.Cut(kept, "$")
	number, rest, _ := strings.Cut(rest, "$")
	first, second, _ := strings.Cut(rest, "$")
	salt, saltErr := encoding.DecodeString(first)
	sum, sumErr := encoding.DecodeString(second)
	_, scanErr := fmt.Sscanf(number, "%d", &rounds)
	if form != passwordForm || saltErr != nil || sumErr != nil || scanErr != nil ||
		len(sum) != sha256.Size || len(salt) < 8 || rounds < 1 || rounds > maxRounds {
		return nil, nil, 0, ErrPassword
	}
	return salt, sum, rounds, nil
}
