package adopt

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// maxMessage bounds a Locked and an Unlock.
const maxMessage = 4096

// Locked is what an installed node tells whose TPM no longer unseals the key of its boot disk.
type Locked struct {
	Node string `json:"node"`
	Why  string `json:"why"`
	// Recovery is that key, encrypted for the key folder.
	Recovery []byte `json:"recovery"`
}

// Unlock gives such a node its key.
type Unlock struct {
	Key []byte `json:"key"`
	// WithoutTPM lets a machine without a working TPM store the key in plaintext.
	WithoutTPM bool `json:"without-tpm,omitempty"`
}

// errLocked refuses to give a locked node new keys.
func errLocked(node string) error {
	return errcode.WithRemedy(errcode.Conflict.Errorf("this is the installed node %s, which waits for the key of its boot disk", node), remedy.UnlockNode)
}

// NewLockedServer makes a code and a certificate for a locked node. unlock is called until it has no error.
func NewLockedServer(l Locked, unlock func(u Unlock, from string) error) (*Server, error) {
	s, err := NewServer(nil)
	s.locked, s.unlock = &l, unlock
	return s, err
}

// takeKey reads the key of a locked node.
func (s *Server) takeKey(r *http.Request) error {
	if r.Method != http.MethodPut { // an earlier release takes the node for a blank machine
		return errLocked(s.locked.Node)
	}
	s.reading.Lock()
	defer s.reading.Unlock()
	var u Unlock
	if err := json.NewDecoder(http.MaxBytesReader(nil, r.Body, maxMessage)).Decode(&u); err != nil {
		return err
	}
	select {
	case <-s.done:
		return errors.New("the node has its key already")
	default:
	}
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	if err := s.unlock(u, from); err != nil {
		return err
	}
	close(s.done)
	return nil
}

// SendKey unlocks the node at an address that shows a code. decrypt gets the key from Locked.Recovery.
func SendKey(ctx context.Context, address string, code Code, withoutTPM bool, decrypt func([]byte) ([]byte, error)) error {
	ctx, cancel := context.WithTimeout(ctx, 2*timeout+sealTime)
	defer cancel()
	c, err := greet(ctx, new(net.Dialer).DialContext, address, code)
	if err != nil {
		return err
	}
	if c.locked == nil {
		return errors.New("this machine is not locked")
	}
	key, err := decrypt(c.locked.Recovery)
	if err != nil {
		return fmt.Errorf("node %s: %w", c.locked.Node, err)
	}
	body, err := json.Marshal(Unlock{Key: key, WithoutTPM: withoutTPM})
	if err == nil {
		_, _, err = c.call(ctx, http.MethodPut, body)
	}
	return err
}
