package iscsi

import (
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"strconv"

	"ringo/storage/iscsi/pdu"
)

// chap is the state of a CHAP exchange.
type chap struct {
	step      int // the target's next message
	algorithm string
	challenge []byte // ours, for the target
	id        byte
}

// Steps of CHAP, by the target's next message.
const (
	chapMethod = iota // AuthMethod=CHAP
	chapChallenge
	chapResponse
	chapDone
)

// answer handles the keys of one step. last says that the target has left the security stage.
func (c *chap) answer(a *Auth, keys pdu.Keys, last bool) (reply pdu.Keys, ready bool, err error) {
	if a.User == "" {
		if m := keys.Get("AuthMethod"); m != "" && m != "None" {
			return nil, false, fmt.Errorf("%w: it wants %.40q, and we have no user and secret", ErrAuth, m)
		}
		return nil, true, nil
	}
	step := c.step
	c.step++
	switch step {
	case chapMethod:
		if m := keys.Get("AuthMethod"); m != "CHAP" || last {
			return nil, false, fmt.Errorf("the target wants AuthMethod=%.40q, want CHAP; has it a user and a secret for us?", m)
		}
		// Most targets take the first one that they know. For tgt 7 is SHA-1, so it comes last.
		return pdu.Keys{{Name: "CHAP_A", Value: pdu.MD5 + "," + pdu.SHA256}}, false, nil
	case chapChallenge:
		reply, err = c.respond(a, keys)
		return reply, true, err
	case chapResponse:
		if last {
			return nil, true, c.verifyTarget(a, keys)
		}
	}
	return nil, false, errors.New("the target does not come to an end with CHAP")
}

// respond answers the target's challenge, and gives it one of ours.
func (c *chap) respond(a *Auth, keys pdu.Keys) (pdu.Keys, error) {
	c.algorithm = keys.Get("CHAP_A")
	id, err := strconv.ParseUint(keys.Get("CHAP_I"), 0, 8)
	if err != nil {
		return nil, fmt.Errorf("CHAP_I of the target: %w", err)
	}
	theirs, err := pdu.ParseBinary(keys.Get("CHAP_C"))
	if err != nil || len(theirs) == 0 || len(theirs) > 1024 {
		return nil, fmt.Errorf("the target's challenge has %d bytes: %w", len(theirs), err)
	}
	answer, err := pdu.Answer(c.algorithm, byte(id), a.Secret, theirs)
	if err != nil {
		return nil, err
	}
	reply := pdu.Keys{{Name: "CHAP_N", Value: a.User}, {Name: "CHAP_R", Value: pdu.Binary(answer)}}
	if a.TargetUser == "" {
		return reply, nil
	}
	c.challenge = make([]byte, 16)
	_, _ = rand.Read(c.challenge)
	c.id = byte(id) + 1
	return append(reply, pdu.Key{Name: "CHAP_I", Value: strconv.Itoa(int(c.id))}, pdu.Key{Name: "CHAP_C", Value: pdu.Binary(c.challenge)}), nil
}

// verifyTarget checks the target's response in mutual CHAP.
func (c *chap) verifyTarget(a *Auth, keys pdu.Keys) error {
	if a.TargetUser == "" {
		return nil
	}
	want, err := pdu.Answer(c.algorithm, c.id, a.TargetSecret, c.challenge)
	if err != nil {
		return err
	}
	got, err := pdu.ParseBinary(keys.Get("CHAP_R"))
	if err != nil || keys.Get("CHAP_N") != a.TargetUser || subtle.ConstantTimeCompare(got, want) != 1 {
		return ErrTargetAuth
	}
	return nil
}
