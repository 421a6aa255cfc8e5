package ntlm

import (
	"bytes"
	"crypto/hmac"
	"crypto/md5"
	"encoding/binary"
	"errors"
	"slices"
	"unicode/utf16"

	//lint:ignore SA1019 the protocol prescribes it
	"golang.org/x/crypto/md4"
)

const (
	signature = "NTLMSSP\x00"
	// flags are UNICODE, REQUEST_TARGET, SIGN, NTLM, ALWAYS_SIGN, EXTENDED_SESSIONSECURITY, TARGET_INFO, 128 and 56.
	flags         = 0x1 | 0x4 | 0x10 | 0x200 | 0x8000 | 0x80000 | 0x800000 | 0x20000000 | 0x80000000
	flagAnonymous = 0x800
	avTimestamp   = 7
	maxTargetInfo = 8 << 10
)

var (
	le           = binary.LittleEndian
	errChallenge = errors.New("the NTLM challenge is malformed")
)

// Account is who logs on. The zero value is anonymous.
type Account struct{ Domain, User, Password string }

// UTF16 encodes text as Windows does.
func UTF16(text string) (b []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		b = le.AppendUint16(b, unit)
	}
	return b
}

// Negotiate returns the first message.
func Negotiate() []byte {
	return append(le.AppendUint32(le.AppendUint32([]byte(signature), 1), flags), make([]byte, 16)...)
}

// Authenticate answers a challenge, and returns the session key. now is the time as a FILETIME, which is used if the
// challenge has no timestamp.
func (a Account) Authenticate(challenge []byte, nonce [8]byte, now uint64) (message, key []byte, err error) {
	if len(challenge) < 48 || !bytes.HasPrefix(challenge, []byte(signature+"\x02\x00\x00\x00")) {
		return nil, nil, errChallenge
	}
	agreed, serverNonce := le.Uint32(challenge[20:])&flags, challenge[24:32]
	length, offset := uint64(le.Uint16(challenge[40:])), uint64(le.Uint32(challenge[44:]))
	if offset+length > uint64(len(challenge)) || length > maxTargetInfo {
		return nil, nil, errChallenge
	}
	if a.User == "" {
		return authenticate(agreed|flagAnonymous, []byte{0}, nil, nil, nil), nil, nil
	}
	info := challenge[offset : offset+length]
	for rest := info; len(rest) >= 12; rest = rest[min(len(rest), 4+int(le.Uint16(rest[2:]))):] {
		if le.Uint16(rest) == avTimestamp {
			now = le.Uint64(rest[4:])
		}
	}
	hash := md4.New()
	hash.Write(UTF16(a.Password))
	secret := mac(hash.Sum(nil), UTF16(upper(a.User)+a.Domain))
	blob := slices.Concat(le.AppendUint64([]byte{1, 1, 0, 0, 0, 0, 0, 0}, now), nonce[:], make([]byte, 4), info, make([]byte, 4))
	proof := mac(secret, slices.Concat(serverNonce, blob))
	return authenticate(agreed, make([]byte, 24), slices.Concat(proof, blob), UTF16(a.Domain), UTF16(a.User)), mac(secret, proof), nil
}

func authenticate(agreed uint32, lm, nt, domain, user []byte) []byte {
	head, payload := le.AppendUint32([]byte(signature), 3), []byte(nil)
	for _, field := range [][]byte{lm, nt, domain, user, nil, nil} { // no workstation, and no exchanged key
		head = le.AppendUint32(le.AppendUint16(le.AppendUint16(head, uint16(len(field))), uint16(len(field))), uint32(64+len(payload)))
		payload = append(payload, field...)
	}
	return append(le.AppendUint32(head, agreed), payload...)
}

func mac(key, data []byte) []byte {
	h := hmac.New(md5.New, key)
	h.Write(data)
	return h.Sum(nil)
}
