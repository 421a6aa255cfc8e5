package clusterpool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/release"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/crypt/poolkey"
)

// ErrLocked says that this node does not have the key of an encrypted pool. It counts as ErrUnavailable.
var ErrLocked = errcode.Locked.WrapSuggest(errcode.Restate(ErrUnavailable, "the pool is locked"), remedy.Unlock)

// Keys returns the keyring of the manager's pools.
func (m *Manager) Keys() *unlock.Keyring { return m.keys }

// Node is the name of this node in the catalog.
func (m *Manager) Node() string { return m.env.Node }

// ForgetKeys deletes the stored keys of a closed manager, whose node has left the cluster.
func (m *Manager) ForgetKeys() error { return m.env.Unlock.Vault.Forget(m.env.Cluster) }

// Locked reports whether a pool is encrypted, and this node lacks its key.
func (m *Manager) Locked(pool string) bool {
	id := m.State().Pools[pool].KeyID()
	return id != "" && m.keys.Key(id) == nil
}

// Key returns the key of a pool, or nil if the pool is not encrypted. If the key is missing, it asks the peers and the
// Tang servers first.
func (m *Manager) Key(pool string) (*poolkey.Key, error) {
	id := m.State().Pools[pool].KeyID()
	if id == "" {
		return nil, nil
	}
	if k := m.keys.Await(m.life, id); k != nil {
		return k, nil
	}
	return nil, fmt.Errorf("%w: this node lacks the key of %s", ErrLocked, pool)
}

// Encryption is what a new encrypted pool needs.
type Encryption struct {
	RecoveryKey string // from poolkey.NewRecoveryKey
	Methods     []unlock.Method
}

// CreateEncryptedPool creates a pool whose volumes are all encrypted. The pool is unlocked afterwards.
func (m *Manager) CreateEncryptedPool(ctx context.Context, name string, copies int, e Encryption) error {
	if err := cmp.Or(CheckPoolName(name), m.Level().Require(release.Level04, "an encrypted pool")); err != nil {
		return err
	}
	p := &catalog.Pool{ID: newID(), Name: name, Copies: copies, Integrity: m.newIntegrity()}
	k, err := poolkey.FromRecoveryKey(e.RecoveryKey, uint64(p.ID))
	if err != nil {
		return fmt.Errorf("recovery-key: %w", err)
	}
	if p.Encryption, err = m.prepareMethods(ctx, k, e.Methods); err != nil {
		return err
	}
	m.keys.Add(k)
	if err := m.propose(ctx, &catalog.Change{CreatePool: p}); err != nil {
		return err
	}
	if err := m.keys.Sync(); err != nil {
		return errors.Join(err, m.propose(m.life, &catalog.Change{DeletePool: p}))
	}
	return nil
}

func (m *Manager) prepareMethods(ctx context.Context, k *poolkey.Key, methods []unlock.Method) (*catalog.Encryption, error) {
	if len(methods) > catalog.MaxUnlockMethods {
		return nil, fmt.Errorf("%w: unlock: want at most %d methods", catalog.ErrInvalid, catalog.MaxUnlockMethods)
	}
	e, named := &catalog.Encryption{KeyID: k.ID()}, map[string]bool{}
	for _, method := range methods {
		record, err := m.keys.Prepare(ctx, k, method)
		if err != nil {
			return nil, err
		}
		if named[record.Name()] {
			return nil, fmt.Errorf("%w: unlock: %s is named twice", catalog.ErrInvalid, record.Name())
		}
		named[record.Name()], e.Methods = true, append(e.Methods, record)
	}
	return e, nil
}

func (m *Manager) encrypted(name string) (*catalog.Pool, error) {
	switch p := m.State().Pools[name]; {
	case p == nil:
		return nil, fmt.Errorf("pool %s: %w", name, catalog.ErrNotFound)
	case p.Encryption == nil:
		return nil, fmt.Errorf("%w: pool %s is not encrypted", catalog.ErrInvalid, name)
	default:
		return p, nil
	}
}

// Unlock takes the recovery key or the passphrase of a pool, and checks it even if the pool is not locked. The
// other nodes then get the key from this one.
func (m *Manager) Unlock(name, secret string) error {
	p, err := m.encrypted(name)
	if err != nil {
		return err
	}
	k, err := unlock.Open(p, secret)
	if err != nil {
		return err
	}
	locked := m.Locked(name)
	m.keys.Add(k)
	if locked {
		m.env.Infof("pool %s: unlocked by an administrator", name)
	}
	return nil
}

// AddUnlockMethod gives an unlocked pool a method, or replaces its passphrase or the binding to a Tang server.
func (m *Manager) AddUnlockMethod(ctx context.Context, name string, method unlock.Method) error {
	p, err := m.encrypted(name)
	if err != nil {
		return err
	}
	k, err := m.Key(name)
	if err != nil {
		return err
	}
	record, err := m.keys.Prepare(ctx, k, method)
	if err != nil {
		return err
	}
	// Adding boot-disk or peers again keeps the method's ID, under which the other nodes have stored their keys or
	// shares.
	if record.Wrapped == nil && slices.ContainsFunc(p.Encryption.Methods, func(x catalog.UnlockMethod) bool { return x.Kind == method.Kind }) {
		return m.keys.Sync()
	}
	return m.editUnlock(ctx, &catalog.EditUnlock{Pool: name, KeyID: k.ID(), Add: &record})
}

// RemoveUnlockMethod removes a method by its name. Each node deletes its key or share for the method when it sees the
// change.
func (m *Manager) RemoveUnlockMethod(ctx context.Context, name, method string) error {
	p, err := m.encrypted(name)
	if err != nil {
		return err
	}
	return m.editUnlock(ctx, &catalog.EditUnlock{Pool: name, KeyID: p.KeyID(), Remove: strings.TrimRight(method, "/")})
}

func (m *Manager) editUnlock(ctx context.Context, e *catalog.EditUnlock) error {
	if err := m.propose(ctx, &catalog.Change{EditUnlock: e}); err != nil {
		return err
	}
	return m.keys.Sync()
}
