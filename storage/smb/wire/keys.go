package wire

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
)

const (
	cipherCCM128, cipherGCM128, cipherGCM256 = 1, 2, 4
	signCMAC, signGMAC                       = 1, 2

	transformMagic = "\xfdSMB"
	transformSize  = 52
	tagSize        = 16
)

// ErrSignature says that an answer is not from the server that knows the password.
var ErrSignature = errors.New("an answer of the SMB server has no valid signature")

// keys protect the messages of a session. Any goroutine may use them.
type keys struct {
	mac        func(message []byte) []byte
	seal, open cipher.AEAD // nil if no cipher was agreed
}

// derive is the KDF of SP 800-108 in counter mode.
func derive(secret []byte, label, context string, size int) cipher.Block {
	h := hmac.New(sha256.New, secret)
	h.Write(binary.BigEndian.AppendUint32([]byte("\x00\x00\x00\x01"+label+"\x00\x00"+context), u32(8*size)))
	b, _ := aes.NewCipher(h.Sum(nil)[:size]) // the size is valid
	return b
}

func gcm(b cipher.Block) cipher.AEAD {
	aead, _ := cipher.NewGCM(b) // the block is AES
	return aead
}

func newKeys(t terms, secret, transcript []byte) *keys {
	if t.dialect < dialect300 {
		return &keys{mac: func(m []byte) []byte {
			h := hmac.New(sha256.New, secret)
			h.Write(m)
			return h.Sum(nil)[:tagSize]
		}}
	}
	key := func(oldLabel, oldContext, label string, size int) cipher.Block {
		if t.dialect < dialect311 {
			return derive(secret, oldLabel, oldContext+"\x00", size)
		}
		return derive(secret, label, string(transcript), size)
	}
	signing := key("SMB2AESCMAC", "SmbSign", "SMBSigningKey", 16)
	k := &keys{mac: func(m []byte) []byte { return cmac(signing, m) }}
	if t.signing == signGMAC {
		aead := gcm(signing)
		k.mac = func(m []byte) []byte {
			return aead.Seal(nil, slices.Concat(m[atID:atID+8], []byte{m[atFlags] & flagResponse, 0, 0, 0}), nil, m)
		}
	}
	mode, size := gcm, 16
	switch t.cipher {
	case cipherCCM128:
		mode = func(b cipher.Block) cipher.AEAD { return ccm{b} }
	case cipherGCM128:
	case cipherGCM256:
		size = 32
	default:
		return k
	}
	k.seal = mode(key("SMB2AESCCM", "ServerIn ", "SMBC2SCipherKey", size))
	k.open = mode(key("SMB2AESCCM", "ServerOut", "SMBS2CCipherKey", size))
	return k
}

func (k *keys) sign(m []byte) {
	m[atFlags] |= flagSigned
	copy(m[atSignature:], k.mac(m))
}

// verify checks the signature of a message. As a side effect it zeroes the signature in m.
func (k *keys) verify(m []byte) bool {
	signature := [tagSize]byte(m[atSignature:])
	clear(m[atSignature:headerSize])
	return hmac.Equal(signature[:], k.mac(m))
}

// encrypt appends a message with its transform header. The message ID is the nonce, since it never repeats.
func (k *keys) encrypt(to, m []byte) []byte {
	head := Pack([]byte(transformMagic), make([]byte, tagSize), m[atID:atID+8], u64(0), u32(len(m)), u16(0), u16(1), m[atSession:atSession+8])
	all := k.seal.Seal(append(slices.Grow(to, transformSize+len(m)+tagSize), head...), head[20:][:k.seal.NonceSize()], m, head[20:])
	end := len(all) - tagSize
	copy(all[len(to)+4:], all[end:])
	return all[:end]
}

func (k *keys) decrypt(m []byte) ([]byte, error) {
	if k == nil || k.open == nil || len(m) < transformSize {
		return nil, ErrMalformed
	}
	sealed := append(m[transformSize:], m[4:20]...)
	plain, err := k.open.Open(sealed[:0], m[20:][:k.open.NonceSize()], sealed, m[20:transformSize])
	if err != nil {
		return nil, ErrSignature
	}
	return plain, nil
}
