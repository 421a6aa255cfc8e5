package adopt

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"crypto/x509"
	"encoding/hex"
	"fmt"
	"strings"
)

const (
	path = "/v1/adoption"
	// proofHeader is in requests and in answers.
	proofHeader = "Ringo-Proof"
	codeLength  = 16
)

// Code is the secret of one adoption, in base32.
type Code string

func newCode() Code { return Code(rand.Text()[:codeLength]) }

// ParseCode reads a code as it is typed from a screen: in either case, with or without dashes, and
// with digits for the letters that look like them.
func ParseCode(text string) (Code, error) {
	c := strings.NewReplacer("-", "", " ", "", "0", "O", "1", "I", "8", "B").Replace(strings.ToUpper(strings.TrimSpace(text)))
	if len(c) != codeLength || strings.Trim(c, "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567") != "" {
		return "", fmt.Errorf("found %q, expected the %d letters and digits that the machine's console shows", text, codeLength)
	}
	return Code(c), nil
}

// String is the code in groups of four.
func (c Code) String() string { return string(c[:4] + "-" + c[4:8] + "-" + c[8:12] + "-" + c[12:]) }

// The sides that prove something.
const (
	byPC      = "pc"
	byMachine = "machine"
)

func (c Code) proof(side string, machine *x509.Certificate) string {
	h := hmac.New(sha256.New, []byte(c))
	h.Write([]byte("ringo adoption " + side + " "))
	h.Write(machine.RawSubjectPublicKeyInfo)
	return hex.EncodeToString(h.Sum(nil))
}

func (c Code) proves(proof, side string, machine *x509.Certificate) bool {
	return hmac.Equal([]byte(proof), []byte(c.proof(side, machine)))
}
