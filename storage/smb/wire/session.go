package wire

import (
	"context"
	"crypto/sha512"
	"errors"
	"io"
	"slices"
	"time"

	"ringo/storage/smb/ntlm"
)

const (
	dialect202, dialect210, dialect300, dialect302, dialect311 = 0x202, 0x210, 0x300, 0x302, 0x311

	cmdNegotiate, cmdSessionSetup, cmdTreeConnect = 0, 1, 3

	signingEnabled, signingRequired                 = 1, 2
	capLargeMTU, capEncryption                      = 0x4, 0x40
	contextIntegrity, contextCipher, contextSigning = 1, 2, 8
	sessionGuest, sessionNull, sessionEncrypt       = 1, 2, 4
	shareEncrypt                                    = 0x8000
)

var dialects = []u16{dialect202, dialect210, dialect300, dialect302, dialect311}

// Errors that refuse a logon or a share without being a Status.
var (
	ErrGuest    = errors.New("the server would let the user in only as a guest")
	ErrNoCipher = errors.New("the server demands encryption, which needs a user, SMB 3, and AES-GCM or AES-128-CCM")
)

// Account is who logs on. The zero value is anonymous.
type Account = ntlm.Account

// terms are the result of the negotiation.
type terms struct {
	dialect, cipher, signing       u16
	large                          bool // a request may take several credits
	maxTransact, maxRead, maxWrite int
}

// handshake exchanges one message, and adds the request to the transcript for pre-authentication integrity.
func (c *Conn) handshake(ctx context.Context, command u16, size int, fields ...any) (message, error) {
	q, err := c.reserve(ctx, command, 0)
	if err != nil {
		return nil, err
	}
	c.send(q, Pack(fields...), nil)
	c.record(q.request)
	return c.await(ctx, q, size)
}

func (c *Conn) record(m []byte) {
	sum := sha512.Sum512(slices.Concat(c.transcript, m))
	c.transcript = sum[:]
}

// Negotiate agrees on a dialect.
func (c *Conn) Negotiate(ctx context.Context) error {
	random := make([]byte, 16+32)
	if _, err := io.ReadFull(c.random, random); err != nil {
		return err
	}
	c.transcript = make([]byte, sha512.Size)
	m, err := c.handshake(ctx, cmdNegotiate, 64,
		u16(36), u16(len(dialects)), u16(signingEnabled), u16(0), u32(capLargeMTU|capEncryption), random[:16], u32(112), u16(3), u16(0), dialects, u16(0),
		u16(contextIntegrity), u16(38), u32(0), []u16{1, 32, 1}, random[16:], u16(0), // SHA-512 with a salt
		u16(contextCipher), u16(8), u32(0), []u16{3, cipherGCM128, cipherGCM256, cipherCCM128},
		u16(contextSigning), u16(6), u32(0), []u16{2, signGMAC, signCMAC})
	if errors.Is(err, ErrNotSupported) {
		return ErrSMB1
	} else if err != nil {
		return err
	}
	c.record(m)
	c.terms, err = termsOf(m)
	return err
}

func termsOf(m message) (terms, error) {
	b := m.body()
	t, capabilities := terms{dialect: le.Uint16(b[4:])}, le.Uint32(b[24:])
	t.large = t.dialect > dialect202 && capabilities&capLargeMTU != 0
	most := u32(creditSize)
	if t.large {
		most = Chunk
	}
	t.maxTransact, t.maxRead, t.maxWrite = int(min(le.Uint32(b[28:]), creditSize)), int(min(le.Uint32(b[32:]), most)), int(min(le.Uint32(b[36:]), most))
	switch {
	case !slices.Contains(dialects, t.dialect) || min(t.maxTransact, t.maxRead, t.maxWrite) < 4096:
		return t, ErrMalformed
	case t.dialect < dialect311:
		if t.dialect >= dialect300 && capabilities&capEncryption != 0 {
			t.cipher = cipherCCM128
		}
		return t, nil
	}
	for n, at := le.Uint16(b[6:]), le.Uint32(b[60:]); n > 0; n-- {
		head, err := part(m, at, u8(8))
		if err != nil {
			return t, err
		}
		data, err := part(m, at+8, le.Uint16(head[2:]))
		switch kind := le.Uint16(head); {
		case err != nil:
			return t, err
		case kind == contextCipher && len(data) >= 4:
			t.cipher = le.Uint16(data[2:])
		case kind == contextSigning && len(data) >= 4:
			t.signing = le.Uint16(data[2:])
		}
		at += (8 + u32(len(data)) + 7) &^ 7
	}
	return t, nil
}

// Logon starts the session. Unless guest is set, the server must prove with each reply that it knows the password.
func (c *Conn) Logon(ctx context.Context, a Account, guest bool) error {
	mode := u8(signingEnabled | signingRequired)
	if guest {
		mode = signingEnabled
	}
	setup := func(token []byte) (message, error) {
		return c.handshake(ctx, cmdSessionSetup, 8, u16(25), u8(0), mode, u64(0), u16(headerSize+24), u16(len(token)), u64(0), token)
	}
	m, err := setup(ntlm.Negotiate())
	if err == nil {
		return ErrMalformed
	} else if err != moreProcessing {
		return err
	}
	c.record(m)
	c.session = le.Uint64(m[atSession:])
	challenge, err := part(m, le.Uint16(m.body()[4:]), le.Uint16(m.body()[6:]))
	if err != nil {
		return err
	}
	var nonce [8]byte
	if _, err := io.ReadFull(c.random, nonce[:]); err != nil {
		return err
	}
	token, secret, err := a.Authenticate(challenge, nonce, ticksOf(time.Now()))
	if err != nil {
		return errors.Join(ErrMalformed, err)
	}
	if m, err = setup(token); err != nil {
		return err
	}
	flags := le.Uint16(m.body()[2:])
	if secret != nil && flags&(sessionGuest|sessionNull) == 0 {
		k := newKeys(c.terms, secret, c.transcript)
		if (c.dialect == dialect311 || m[atFlags]&flagSigned != 0) && !k.verify(m) {
			return ErrSignature
		}
		c.keys.Store(k)
	} else if !guest {
		return ErrGuest
	}
	return c.encryptIf(flags&sessionEncrypt != 0)
}

func (c *Conn) encryptIf(demanded bool) error {
	if k := c.keys.Load(); demanded && (k == nil || k.seal == nil) {
		return ErrNoCipher
	}
	c.encrypted = c.encrypted || demanded
	return nil
}

// Connect attaches a share, and reports whether the session may write to it.
func (c *Conn) Connect(ctx context.Context, host, name string) (writable bool, err error) {
	path := UTF16(`\\` + host + `\` + name)
	m, err := c.exchange(ctx, cmdTreeConnect, 16, u16(9), u16(0), u16(headerSize+8), u16(len(path)), path)
	if err != nil {
		return false, err
	}
	c.tree = le.Uint32(m[atTree:])
	return Access(le.Uint32(m.body()[12:]))&WriteData != 0, c.encryptIf(le.Uint32(m.body()[4:])&shareEncrypt != 0)
}
