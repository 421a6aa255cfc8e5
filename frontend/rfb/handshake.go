package rfb

import (
	"crypto/des"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"io"
	"math/bits"
)

// ErrPassword says that a viewer has failed VNC authentication.
var ErrPassword = errors.New("wrong password")

// Attempt is a viewer's answer to a challenge of VNC authentication.
type Attempt struct{ challenge, response [16]byte }

// Knows reports whether the viewer has the password, of which eight bytes count.
func (a *Attempt) Knows(password string) bool {
	var key [8]byte
	copy(key[:], password)
	for i := range key {
		key[i] = bits.Reverse8(key[i])
	}
	cipher, _ := des.NewCipher(key[:]) // the size is right
	var want [16]byte
	cipher.Encrypt(want[:], a.challenge[:])
	cipher.Encrypt(want[8:], a.challenge[8:])
	return subtle.ConstantTimeCompare(want[:], a.response[:]) == 1
}

// Accept is the server's side of the handshake, up to the viewer's ClientInit, in version 3.8,
// 3.7 or 3.3. With a nil authenticate it asks for no password.
func Accept(conn io.ReadWriter, authenticate func(*Attempt) bool) error {
	var theirs [len(version)]byte
	if err := exchange(conn, []byte(version), theirs[:]); err != nil {
		return err
	}
	if string(theirs[:8]) != version[:8] {
		return fmt.Errorf("%w: found version %q, expected %q", ErrProtocol, theirs, version)
	}
	v38 := string(theirs[:]) == version
	security := byte(securityNone)
	if authenticate != nil {
		security = securityVNC
	}
	// Version 3.3, as which all unknown ones count, gives the viewer no choice.
	offer, chosen := []byte{0, 0, 0, security}, []byte{}
	if v38 || string(theirs[8:]) == "007\n" {
		offer, chosen = []byte{1, security}, []byte{0}
	}
	if err := exchange(conn, offer, chosen); err != nil {
		return err
	}
	if len(chosen) == 1 && chosen[0] != security {
		return refuse(conn, v38, fmt.Errorf("%w: found security type %d, expected %d", ErrProtocol, chosen[0], security))
	}
	if authenticate != nil {
		var a Attempt
		rand.Read(a.challenge[:])
		if err := exchange(conn, a.challenge[:], a.response[:]); err != nil {
			return err
		}
		if !authenticate(&a) {
			return refuse(conn, v38, ErrPassword)
		}
	}
	var result []byte
	if v38 || authenticate != nil {
		result = []byte{0, 0, 0, 0}
	}
	return exchange(conn, result, []byte{0}) // the screen is shared, whatever the viewer asks for
}

// refuse sends a failed SecurityResult.
func refuse(conn io.Writer, withReason bool, reason error) error {
	p := []byte{0, 0, 0, 1}
	if withReason {
		p = appendString(p, reason.Error())
	}
	_, _ = conn.Write(p) // the connection ends anyway
	return reason
}

func appendString(p []byte, s string) []byte { return append(be.AppendUint32(p, uint32(len(s))), s...) }

// exchange sends a message and reads the answer. Either may be empty.
func exchange(conn io.ReadWriter, send, receive []byte) error {
	if len(send) > 0 {
		if _, err := conn.Write(send); err != nil {
			return err
		}
	}
	_, err := io.ReadFull(conn, receive)
	return err
}
