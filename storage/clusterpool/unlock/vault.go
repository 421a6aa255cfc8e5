package unlock

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"reflect"
)

// ErrNoStore says that a node has no place for a key or a share.
var ErrNoStore = errors.New("this node has no node.state, in which it could store a key")

// Store keeps one text across restarts.
type Store interface {
	// PoolSecrets returns the text, which is empty at first. It fails with ErrNoStore if none can be kept.
	PoolSecrets() ([]byte, error)
	// SetPoolSecrets replaces the text, and overwrites all earlier versions on the disk.
	SetPoolSecrets([]byte) error
}

// Vault has the keys and shares that a node stores, for all its Keyrings. The nil Vault stores nothing.
type Vault struct {
	store Store
	turn  chan struct{} // held during a change
}

// NewVault returns the vault in a store.
func NewVault(s Store) *Vault { return &Vault{store: s, turn: make(chan struct{}, 1)} }

// secret is what a node stores for one unlock method.
type secret struct {
	// Catalog and Clock say in which catalog, and when, the method was seen. A node that is still replaying an older
	// state of the catalog must not take the method for removed.
	Catalog uint64 `json:"catalog"`
	Clock   uint64 `json:"clock"`
	Value   []byte `json:"value"`
}

// load returns the secrets by the IDs of their methods.
func (v *Vault) load() (map[string]secret, error) {
	all := map[string]secret{}
	if v == nil {
		return all, ErrNoStore
	}
	text, err := v.store.PoolSecrets()
	if err == nil && len(text) > 0 && json.Unmarshal(text, &all) != nil {
		return map[string]secret{}, errors.New("the stored keys are damaged")
	}
	return all, err
}

// change edits the secrets, and stores them if they have changed. If the stored ones cannot be read, it starts from
// none.
func (v *Vault) change(edit func(map[string]secret)) error {
	if v != nil {
		v.turn <- struct{}{}
		defer func() { <-v.turn }()
	}
	before, err := v.load()
	after := maps.Clone(before)
	edit(after)
	switch {
	case reflect.DeepEqual(before, after):
		return nil
	case errors.Is(err, ErrNoStore):
		return err
	}
	text, _ := json.Marshal(after) // numbers and bytes never fail
	if err := v.store.SetPoolSecrets(text); err != nil {
		return fmt.Errorf("the keys of its pools cannot be stored: %w", err)
	}
	return nil
}

// Forget deletes what is stored for a catalog that the node has left.
func (v *Vault) Forget(catalog uint64) error {
	return v.change(func(all map[string]secret) {
		maps.DeleteFunc(all, func(_ string, s secret) bool { return s.Catalog == catalog })
	})
}
