package pdu

import (
	"crypto/md5"
	"crypto/sha256"
	"encoding/base64"
	"encoding/hex"
	"fmt"
	"strings"
)

// Algorithms of CHAP, by their numbers in the key CHAP_A.
const (
	MD5    = "5"
	SHA256 = "7"
)

// Answer computes the CHAP response to a challenge.
func Answer(algorithm string, id byte, secret string, challenge []byte) ([]byte, error) {
	text := append(append([]byte{id}, secret...), challenge...)
	switch algorithm {
	case MD5:
		sum := md5.Sum(text)
		return sum[:], nil
	case SHA256:
		sum := sha256.Sum256(text)
		return sum[:], nil
	}
	return nil, fmt.Errorf("CHAP with algorithm %.20q, want one of %s, %s", algorithm, SHA256, MD5)
}

// Binary writes bytes as the value of a key.
func Binary(b []byte) string { return "0x" + hex.EncodeToString(b) }

// ParseBinary reads the value of a key that holds bytes.
func ParseBinary(s string) ([]byte, error) {
	if len(s) < 2 {
		return nil, fmt.Errorf("%q is no binary value", s)
	}
	switch prefix, rest := strings.ToLower(s[:2]), s[2:]; prefix {
	case "0x":
		if len(rest)%2 != 0 {
			rest = "0" + rest
		}
		return hex.DecodeString(rest)
	case "0b":
		return base64.StdEncoding.DecodeString(rest)
	}
	return nil, fmt.Errorf("%.20q is no binary value", s)
}
