package repository

import (
	"bytes"
	"crypto/aes"
	"crypto/cipher"
	"crypto/hkdf"
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base32"
	"errors"
	"fmt"
	"strings"

	"filippo.io/age"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

const (
	keySize  = 32
	saltSize = 32
	tagSize  = 16
)

// NewKey returns the text of a new recovery key: an X25519 identity, as age-keygen writes it.
func NewKey() (string, error) {
	//lint:ignore SA1019 earlier releases must be able to restore with the key
	id, err := age.GenerateX25519Identity()
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("# Recovery key for Ringo backups. Without it they cannot be restored.\n# public key: %s\n%s\n", id.Recipient(), id), nil
}

// CheckKey fails for a text that is not a recovery key.
func CheckKey(text string) error {
	_, err := parseKey(text)
	return err
}

func parseKey(text string) (*age.X25519Identity, error) {
	for line := range strings.Lines(text) {
		if line = strings.TrimSpace(line); line != "" && line[0] != '#' {
			if id, err := age.ParseX25519Identity(line); err == nil { // its errors may quote the text
				return id, nil
			}
			break
		}
	}
	return nil, errcode.WithRemedy(errors.New("the recovery key is not a line that begins with AGE-SECRET-KEY-1"), remedy.MakeBackupKey)
}

// secret is a key from which others are derived.
type secret []byte

func (s secret) derive(salt []byte, purpose string) []byte {
	key, _ := hkdf.Key(sha256.New, s, salt, "ringo-backup-2 "+purpose, keySize) // the length is valid
	return key
}

func (s secret) mac(purpose string, data []byte) []byte {
	h := hmac.New(sha256.New, s.derive(nil, purpose))
	h.Write(data)
	return h.Sum(nil)
}

func (s secret) block(salt []byte, purpose string) cipher.Block {
	b, _ := aes.NewCipher(s.derive(salt, purpose)) // the length is valid
	return b
}

func (s secret) gcm(salt []byte, purpose string) cipher.AEAD {
	a, _ := cipher.NewGCM(s.block(salt, purpose)) // AES has the block size
	return a
}

var zeroNonce [12]byte

// seal encrypts a document under a key of its own, which depends on the name of its object.
func (s secret) seal(object string, text []byte) []byte {
	salt := random(saltSize)
	return s.gcm(salt, "document "+object).Seal(salt, zeroNonce[:], text, nil)
}

// open decrypts a document in place.
func (s secret) open(object string, sealed []byte) (text []byte, ok bool) {
	if len(sealed) < saltSize {
		return nil, false
	}
	body := sealed[saltSize:]
	text, err := s.gcm(sealed[:saltSize], "document "+object).Open(body[:0], zeroNonce[:], body, nil)
	return text, err == nil
}

var nameEncoding = base32.NewEncoding("abcdefghijklmnopqrstuvwxyz234567").WithPadding(base32.NoPadding)

// hideName encrypts a VM's name deterministically: its MAC is the IV.
func (s secret) hideName(name string) string {
	iv := s.mac("name iv", []byte(name))[:aes.BlockSize]
	return nameEncoding.EncodeToString(append(iv, s.nameStream(iv, []byte(name))...))
}

// revealName is the reverse. It returns "" for any other text.
func (s secret) revealName(hidden string) string {
	data, err := nameEncoding.DecodeString(hidden)
	if err != nil || len(data) <= aes.BlockSize {
		return ""
	}
	if name := string(s.nameStream(data[:aes.BlockSize], data[aes.BlockSize:])); s.hideName(name) == hidden {
		return name
	}
	return ""
}

func (s secret) nameStream(iv, data []byte) []byte {
	data = bytes.Clone(data)
	cipher.NewCTR(s.block(nil, "name"), iv).XORKeyStream(data, data)
	return data
}

func random(n int) []byte {
	p := make([]byte, n)
	rand.Read(p)
	return p
}
