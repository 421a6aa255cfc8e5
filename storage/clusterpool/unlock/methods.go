package unlock

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"ringo/api/errcode"
	"ringo/storage/catalog"
	"ringo/storage/crypt/poolkey"
	"ringo/storage/crypt/tang"
)

const (
	minPassphrase, maxPassphrase = 12, 512 // characters
	maxURL                       = 256
	bindTimeout                  = attemptTimeout
)

// ErrTang says that a Tang server cannot be used.
var ErrTang = errcode.Conflict.New("cannot be used", "check its URL, and that the node's management network reaches it")

// Method is an unlock method that an administrator asks for.
type Method struct {
	Kind            catalog.UnlockKind
	URL, Thumbprint string // of a Tang server
	Passphrase      string
}

// Prepare checks that a method can work on this node, and returns its record for the catalog.
func (r *Keyring) Prepare(ctx context.Context, k *poolkey.Key, m Method) (catalog.UnlockMethod, error) {
	record := catalog.UnlockMethod{ID: rand.Text(), Kind: m.Kind}
	if err := r.check(m); err != nil {
		return record, fmt.Errorf("%w: unlock: %w", catalog.ErrInvalid, err)
	}
	switch m.Kind {
	case catalog.Passphrase:
		record.Wrapped = k.WrapWithPassphrase(m.Passphrase)
	case catalog.Tang:
		record.URL, record.Thumbprint = strings.TrimRight(m.URL, "/"), m.Thumbprint
		return record, r.bind(ctx, k, &record)
	}
	return record, nil
}

func (r *Keyring) check(m Method) error {
	switch length := utf8.RuneCountInString(m.Passphrase); {
	case m.Kind != catalog.Tang && m.URL+m.Thumbprint != "":
		return fmt.Errorf("%s takes no URL and no thumbprint", m.Kind)
	case m.Kind != catalog.Passphrase && m.Passphrase != "":
		return fmt.Errorf("%s takes no passphrase", m.Kind)
	case m.Kind == catalog.Passphrase && (length < minPassphrase || length > maxPassphrase):
		return fmt.Errorf("passphrase: want %d to %d characters, not %d", minPassphrase, maxPassphrase, length)
	case m.Kind == catalog.Passphrase:
		return nil
	case m.Kind == catalog.Tang && len(m.URL) > maxURL:
		return fmt.Errorf("url: want at most %d characters", maxURL)
	case m.Kind == catalog.Tang:
		if _, err := r.server(m.URL); err != nil {
			return fmt.Errorf("url: %w", err)
		}
		return nil
	case m.Kind == catalog.Peers && r.env.Node == catalog.LocalNode:
		return errors.New("peers needs a cluster pool; a local pool has only its node")
	case m.Kind != catalog.Peers && m.Kind != catalog.BootDisk:
		return errors.New("want boot-disk, peers, tang or passphrase")
	}
	if _, err := r.env.Vault.load(); errors.Is(err, ErrNoStore) {
		return fmt.Errorf("%s: %w", m.Kind, err)
	}
	return nil
}

func (r *Keyring) server(address string) (tang.Server, error) {
	u, err := tang.ParseURL(address)
	if err != nil {
		return tang.Server{}, err
	}
	s := tang.Server{URL: u}
	if r.env.Client != nil {
		s.Client = r.env.Client(u)
	}
	if s.Client == nil {
		return s, errors.New("this node has no network yet")
	}
	return s, nil
}

// bind wraps the key with a secret from the method's Tang server. It then recovers the key once, to prove that the
// method works.
func (r *Keyring) bind(ctx context.Context, k *poolkey.Key, m *catalog.UnlockMethod) error {
	ctx, cancel := context.WithTimeout(ctx, bindTimeout)
	defer cancel()
	s, err := r.server(m.URL)
	var secret []byte
	if err == nil {
		secret, m.Binding, err = s.Bind(ctx, m.Thumbprint)
	}
	if err == nil {
		m.Wrapped = k.Wrap(secret)
		_, err = r.recover(ctx, m, k.ID())
	}
	switch {
	case errors.Is(err, tang.ErrUntrusted):
		return fmt.Errorf("the Tang server %s: %w", m.URL, err)
	case err != nil:
		return fmt.Errorf("the Tang server %s %w: %w", m.URL, ErrTang, err)
	}
	return nil
}

func (r *Keyring) recover(ctx context.Context, m *catalog.UnlockMethod, keyID string) (*poolkey.Key, error) {
	s, err := r.server(m.URL)
	if err != nil {
		return nil, err
	}
	secret, err := s.Recover(ctx, m.Binding)
	if err != nil {
		return nil, err
	}
	k, err := poolkey.Unwrap(secret, m.Wrapped, keyID)
	if err != nil {
		return nil, errors.New("its answer is wrong")
	}
	return k, nil
}

func (r *Keyring) tangSources(p *catalog.Pool) (all []source) {
	for _, m := range p.Encryption.Methods {
		if m.Kind == catalog.Tang {
			all = append(all, source{m.URL, func(ctx context.Context) (*poolkey.Key, error) { return r.recover(ctx, &m, p.KeyID()) }})
		}
	}
	return all
}

// Open returns the key of an encrypted pool from its recovery key or its passphrase.
func Open(p *catalog.Pool, secret string) (*poolkey.Key, error) {
	k, malformed := poolkey.FromRecoveryKey(secret, uint64(p.ID))
	switch m := methodOf(p, catalog.Passphrase); {
	case malformed == nil && k.ID() == p.KeyID():
		return k, nil
	case m != nil:
		if k, err := poolkey.UnwrapWithPassphrase(secret, m.Wrapped, p.KeyID()); err == nil {
			return k, nil
		}
		return nil, fmt.Errorf("%w: it is neither the passphrase nor the recovery key of pool %s", poolkey.ErrWrong, p.Name)
	case malformed != nil:
		return nil, malformed
	}
	return nil, fmt.Errorf("%w: it is the recovery key of another pool than %s", poolkey.ErrWrong, p.Name)
}
