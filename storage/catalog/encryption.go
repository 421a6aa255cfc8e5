package catalog

import (
	"fmt"
	"slices"
)

// Encryption describes how a pool is encrypted. It contains no key in plaintext. A change replaces the whole value,
// since older states share it.
type Encryption struct {
	KeyID   string         `json:"keyID"`
	Methods []UnlockMethod `json:"methods,omitempty"` // the recovery key always works too
}

// UnlockKind says from where a node gets the key of a pool.
type UnlockKind string

// The kinds.
const (
	BootDisk   UnlockKind = "boot-disk" // each node stores the key
	Peers      UnlockKind = "peers"     // each node stores a share, and any two give the key
	Tang       UnlockKind = "tang"
	Passphrase UnlockKind = "passphrase"
)

// MaxUnlockMethods is how many a pool can have.
const MaxUnlockMethods = 16

// UnlockMethod is one way to the key of a pool.
type UnlockMethod struct {
	ID         string     `json:"id"` // random; the nodes store their keys and shares under it
	Kind       UnlockKind `json:"kind"`
	URL        string     `json:"url,omitempty"` // of a Tang server
	Thumbprint string     `json:"thumbprint,omitempty"`
	Binding    []byte     `json:"binding,omitempty"`
	Wrapped    []byte     `json:"wrapped,omitempty"` // the pool's key, encrypted with the passphrase or the binding's secret
}

// Name returns a name that is unique in the pool: the URL of a Tang server, or else the kind.
func (m UnlockMethod) Name() string {
	if m.Kind == Tang {
		return m.URL
	}
	return string(m.Kind)
}

// EditUnlock adds or removes an unlock method. An added method replaces any method with the same name.
type EditUnlock struct {
	Pool   string        `json:"pool"`
	KeyID  string        `json:"keyID"`
	Add    *UnlockMethod `json:"add,omitempty"`
	Remove string        `json:"remove,omitempty"`
}

// KeyID returns the ID of the pool's key, or "" if the pool is not encrypted. p may be nil.
func (p *Pool) KeyID() string {
	if p == nil || p.Encryption == nil {
		return ""
	}
	return p.Encryption.KeyID
}

func (s *State) editUnlock(e *EditUnlock) error {
	p, name := s.Pools[e.Pool], e.Remove
	if p.KeyID() == "" || p.KeyID() != e.KeyID {
		return fmt.Errorf("the encrypted pool %s: %w", e.Pool, ErrNotFound)
	}
	if e.Add != nil {
		name = e.Add.Name()
	}
	methods := slices.DeleteFunc(slices.Clone(p.Encryption.Methods), func(m UnlockMethod) bool { return m.Name() == name })
	switch {
	case e.Add == nil && len(methods) == len(p.Encryption.Methods):
		return fmt.Errorf("pool %s: the unlock method %s: %w", p.Name, name, ErrNotFound)
	case e.Add != nil && len(methods) >= MaxUnlockMethods:
		return fmt.Errorf("%w: pool %s has %d unlock methods already", ErrInvalid, p.Name, len(methods))
	case e.Add != nil:
		methods = append(methods, *e.Add)
	}
	next := *p
	next.Encryption = &Encryption{p.Encryption.KeyID, methods}
	s.Pools[p.Name] = &next
	return nil
}
