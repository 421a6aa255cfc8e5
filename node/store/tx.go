package store

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"ringo/api/bundle"
	"ringo/config/settings"
	"ringo/internal/release"
	"ringo/internal/vmid"
	"ringo/internal/yamltext"
	"ringo/node/errdefs"
)

// Tx is exclusive access to the configuration, until Unlock.
type Tx struct{ c *Config }

// Lock waits for the other transactions.
func (c *Config) Lock() Tx {
	c.mu.Lock()
	return Tx{c}
}

// TryLock is Lock for a caller that does not wait. The transaction is valid only if ok is set.
func (c *Config) TryLock() (tx Tx, ok bool) { return Tx{c}, c.mu.TryLock() }

// Unlock ends the transaction. It undoes nothing.
func (tx Tx) Unlock() { tx.c.mu.Unlock() }

// Bundle returns the bundle in effect.
func (tx Tx) Bundle() *bundle.Bundle { return tx.c.Bundle() }

// Complete reports whether Bundle has all VMs of ringo.yaml.
func (tx Tx) Complete() bool { return len(tx.c.invalid) == 0 }

// VMText returns a VM's entry in ringo.yaml and its version; nothing if there is none.
func (tx Tx) VMText(name string) ([]byte, string, error) {
	if tx.c.tree == nil {
		return nil, "", errdefs.ErrNoSettings
	}
	if x := tx.c.index; x != nil {
		text, err := x.Get(name)
		return text, Version(text), err
	}
	text, err := tx.c.tree.Get("vms", name)
	return text, Version(text), err
}

// DiskUsers are the VMs of ringo.yaml. Those that are not valid have only a name and disks.
func (tx Tx) DiskUsers() (all []*bundle.VM) {
	if b := tx.Bundle(); b != nil {
		for i := range b.VMs {
			all = append(all, &b.VMs[i])
		}
	}
	for _, name := range tx.c.invalid {
		text, _, _ := tx.VMText(name)
		all = append(all, disksIn(name, text))
	}
	return all
}

// disksIn reads the devices and volumes out of a definition that is not valid as a whole.
func disksIn(name string, definition []byte) *bundle.VM {
	var d struct {
		Disks, CDROMs []struct{ Device, Volume string }
	}
	_ = yamltext.Decode(definition, yamltext.ConfigValues(definition), &d) // what could be read counts
	v := &bundle.VM{Name: name}
	for _, k := range append(d.Disks, d.CDROMs...) {
		v.Disks = append(v.Disks, bundle.Disk{Device: strings.TrimSpace(k.Device), Volume: strings.TrimSpace(k.Volume)})
	}
	return v
}

// Change edits a copy of ringo.yaml.
type Change func(*settings.Tree) error

// Replacement validates a whole ringo.yaml, and returns the change to it and the text as parsed.
// seen is the version that it replaces, or Any.
func (tx Tx) Replacement(text []byte, seen string) (Change, *bundle.Bundle, error) {
	c := tx.c
	if c.tree == nil {
		return nil, nil, errdefs.ErrNoSettings
	}
	now, err := Secrets.Text(c.tree)
	if err != nil {
		return nil, nil, err
	}
	if seen != Any && seen != Version(now) {
		return nil, nil, fmt.Errorf("ringo.yaml: %w since it was read", ErrChanged)
	}
	text = Secrets.Restore(text, c.tree)
	written, err := c.Bundle().With(text)
	if err != nil {
		return nil, nil, err // with the line numbers of the user's text
	}
	return func(t *settings.Tree) error {
		next, err := settings.Read(text)
		if err == nil {
			*t = *next
		}
		return err
	}, written, nil
}

// Draft is a valid ringo.yaml that is not in effect.
type Draft struct {
	Tree   *settings.Tree
	Bundle *bundle.Bundle
	// Rename is set if the draft renames a VM.
	Rename Rename
	// Identity is for the one VM that the draft adds. If it is nil, the VM gets a new one.
	Identity *vmid.Identity
	// OnlyVM names the VM of DraftVM. The draft changes nothing else, and its Tree must not be changed.
	OnlyVM string

	text  pieces
	index *settings.Index // only from DraftVM
}

// values is for Config.Values. It returns 0 if they were not counted.
func (d *Draft) values() int {
	if d.index == nil {
		return 0
	}
	return d.index.Values()
}

// Rename has the names of a VM before and after a change.
type Rename struct{ From, To string }

// Current is the ringo.yaml that is in effect. It must not be changed, and Commit leaves it as it is.
func (tx Tx) Current() *Draft { return &Draft{Tree: tx.c.tree, Bundle: tx.Bundle()} }

// Draft changes a copy of ringo.yaml and validates it.
func (tx Tx) Draft(change Change) (*Draft, error) {
	if tx.c.tree == nil {
		return nil, errdefs.ErrNoSettings
	}
	d := &Draft{}
	text, err := tx.c.tree.Text()
	if err == nil {
		d.Tree, err = settings.Read(text)
	}
	if err == nil {
		err = change(d.Tree)
	}
	if err == nil {
		err = tx.Reparse(d)
	}
	return d, err
}

// DraftVM drafts a change of one VM, without serializing or parsing the other VMs. only has that VM alone, or no VM to
// delete it. The result is nil if only Draft can make or refuse the change.
func (tx Tx) DraftVM(name string, only *settings.Tree) *Draft {
	c := tx.c
	if c.tree == nil || !tx.Complete() || name == "" {
		return nil
	}
	if c.index == nil {
		if c.index = c.tree.Index("vms"); c.index == nil {
			return nil
		}
	}
	x := c.index.With(name, only)
	if x == nil {
		return nil
	}
	b := tx.Bundle().WithGeneratedPieces(x.Text(), name, x.Only(name))
	if b == nil {
		return nil
	}
	return &Draft{Tree: x.Tree(), Bundle: b, OnlyVM: name, text: x.Text(), index: x}
}

// Reparse validates a draft whose Tree was changed. VMs that were invalid at the node's start stay
// left out.
func (tx Tx) Reparse(d *Draft) error {
	whole, err := d.Tree.Text()
	if err != nil {
		return err
	}
	d.text = pieces{whole}
	text, err := without(whole, tx.c.invalid)
	if err == nil {
		d.Bundle, err = tx.Bundle().WithGenerated(text)
	}
	return err
}

// without removes VMs from the text of a ringo.yaml.
func without(text []byte, vms []string) ([]byte, error) {
	if len(vms) == 0 {
		return text, nil
	}
	t, err := settings.Read(text)
	if err != nil {
		return nil, err
	}
	for _, name := range vms {
		t.Delete("vms", name)
	}
	return t.Text()
}

// ParseVM validates a definition as if it were in ringo.yaml.
func (tx Tx) ParseVM(name string, definition []byte) (*bundle.Bundle, *bundle.VM, error) {
	put := func(t *settings.Tree) error { return t.Put("vms", name, definition) }
	var d *Draft
	if only := settings.Empty(); put(only) == nil {
		d = tx.DraftVM(name, only)
	}
	if d == nil {
		var err error
		if d, err = tx.Draft(put); err != nil {
			return nil, nil, err
		}
	}
	if i := d.Bundle.VMIndex(name); i >= 0 {
		return d.Bundle, &d.Bundle.VMs[i], nil
	}
	return nil, nil, fmt.Errorf("%w: the definition does not have the name %s", errdefs.ErrNoVM, name)
}

// Diff lists what a draft changes.
func (tx Tx) Diff(d *Draft) []settings.Change { return settings.Diff(tx.c.tree, d.Tree) }

// Identities is a copy for Commit.
func (tx Tx) Identities() Identities { return tx.c.store.Identities().Clone() }

// Commit stores a draft and puts it into effect. deleted are the VMs that it removes.
func (tx Tx) Commit(d *Draft, deleted []string, ids Identities) error {
	had := sync.OnceValue(func() map[string]bool { // only a node with NVRAM records asks
		users := tx.DiskUsers()
		names := make(map[string]bool, len(users))
		for _, v := range users {
			names[v.Name] = true
		}
		return names
	})
	stays := func(vm string) bool { return had()[vm] && !slices.Contains(deleted, vm) }
	if err := tx.c.store.save(d.text, deleted, stays, ids, d.Rename); err != nil {
		return err
	}
	tx.c.tree, tx.c.index = d.Tree, d.index
	tx.c.current.Store(d.Bundle)
	tx.c.values.Store(int64(d.values()))
	tx.c.changed.Notify()
	return nil
}

// SetIdentities stores other identities.
func (tx Tx) SetIdentities(ids Identities) error {
	all := func(string) bool { return true }
	if x := tx.c.index; x != nil && x.Text() != nil {
		return tx.c.store.save(x.Text(), nil, all, ids, Rename{})
	}
	text, err := tx.c.tree.Text()
	if err != nil {
		return err
	}
	return tx.c.store.save(pieces{text}, nil, all, ids, Rename{})
}

// Level returns the node's level, which does not change during the transaction.
func (tx Tx) Level() release.Level { return tx.c.store.Level() }
