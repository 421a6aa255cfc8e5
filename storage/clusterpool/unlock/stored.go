package unlock

import (
	"context"
	"errors"
	"maps"
	"slices"

	"ringo/storage/catalog"
	"ringo/storage/crypt/poolkey"
)

var errNotStored = errors.New("this node has not stored the key")

// methodOf returns the first method of a kind, or nil.
func methodOf(p *catalog.Pool, kind catalog.UnlockKind) *catalog.UnlockMethod {
	if i := slices.IndexFunc(p.Encryption.Methods, func(m catalog.UnlockMethod) bool { return m.Kind == kind }); i >= 0 {
		return &p.Encryption.Methods[i]
	}
	return nil
}

// stored returns what this node has stored for a pool's method of the given kind, or nil if the pool has no such
// method.
func (r *Keyring) stored(p *catalog.Pool, kind catalog.UnlockKind) ([]byte, error) {
	m := methodOf(p, kind)
	if m == nil {
		return nil, nil
	}
	all, err := r.env.Vault.load()
	return all[m.ID].Value, err
}

func (r *Keyring) storedSource(p *catalog.Pool) *source {
	if methodOf(p, catalog.BootDisk) == nil {
		return nil
	}
	return &source{"the boot disk", func(context.Context) (*poolkey.Key, error) {
		value, err := r.stored(p, catalog.BootDisk)
		if err == nil && value == nil {
			err = errNotStored
		}
		if err != nil {
			return nil, err
		}
		return poolkey.FromBytes(value, p.KeyID())
	}}
}

// Sync updates the vault. It stores the keys and shares that the methods of unlocked pools need, and deletes the ones
// of removed methods.
func (r *Keyring) Sync() error {
	err := r.env.Vault.change(func(all map[string]secret) {
		s, _ := r.env.Log.State()
		present := map[string]bool{}
		for _, p := range s.Pools {
			if p.Encryption == nil {
				continue
			}
			for _, m := range p.Encryption.Methods {
				present[m.ID] = true
				if all[m.ID].Value != nil {
					continue
				}
				if value := r.valueFor(s, p, m); value != nil {
					all[m.ID] = secret{r.env.Catalog, s.Clock, value}
				}
			}
		}
		maps.DeleteFunc(all, func(id string, x secret) bool {
			return x.Catalog == r.env.Catalog && x.Clock <= s.Clock && !present[id]
		})
	})
	r.mu.Lock()
	defer r.mu.Unlock()
	r.storeError = err
	return err
}

// valueFor returns the key or share that this node stores for a method. It returns nil if the method needs none, or if
// the pool is locked.
func (r *Keyring) valueFor(s *catalog.State, p *catalog.Pool, m catalog.UnlockMethod) []byte {
	switch k, number := r.Key(p.KeyID()), s.Nodes[r.env.Node]; {
	case k == nil:
	case m.Kind == catalog.BootDisk:
		return k.Bytes()
	case m.Kind == catalog.Peers && number != 0:
		return k.Share(m.ID, number)
	}
	return nil
}
