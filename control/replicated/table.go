package replicated

import (
	"context"
	"encoding/json"
)

// Table maps names to values. The caller does not change a value that it is given.
type Table struct {
	tables *Tables
	name   string
}

// Table returns the named table. Table names are part of the stored format, and a node also keeps tables that it
// does not know.
func (t *Tables) Table(name string) Table { return Table{t, name} }

// Get returns a value.
func (t Table) Get(name string) (value []byte, ok bool) {
	t.tables.mu.Lock()
	defer t.tables.mu.Unlock()
	if e := t.tables.entries[key{t.name, name}]; e != nil {
		value = e.Value
	}
	return value, value != nil
}

// All returns the values by their names.
func (t Table) All() map[string][]byte {
	t.tables.mu.Lock()
	defer t.tables.mu.Unlock()
	all := map[string][]byte{}
	for k, e := range t.tables.entries {
		if k.table == t.name && e.Value != nil {
			all[k.name] = e.Value
		}
	}
	return all
}

// Set changes a value. It waits a few seconds at most for the value to be stored here and on the other nodes. The
// warnings name the nodes that have not stored it. After an error, nothing has changed.
func (t Table) Set(ctx context.Context, name string, value []byte) (warnings []string, err error) {
	if err := t.set(name, value, false); err != nil {
		return nil, err
	}
	return t.tables.peers.Publish(ctx, t.tables.save), nil
}

// SetLater sets a value without waiting; it is stored and sent within seconds. SetLater is meant for a node's own
// records. It leaves a quarter of the space free for Set, so that such records never keep a user from storing a
// secret.
func (t Table) SetLater(name string, value []byte) error { return t.set(name, value, true) }

func (t Table) set(name string, value []byte, routine bool) error {
	if value == nil {
		value = []byte{}
	}
	return t.tables.change(key{t.name, name}, value, routine)
}

// Delete removes a value, and waits as Set does.
func (t Table) Delete(ctx context.Context, name string) (warnings []string) {
	t.DeleteLater(name)
	return t.tables.peers.Publish(ctx, t.tables.save)
}

// DeleteLater deletes a value without waiting for the deletion to be stored and sent.
func (t Table) DeleteLater(name string) {
	_ = t.tables.change(key{t.name, name}, nil, true) // a deletion always fits
}

// Decode returns a value that is in JSON.
func Decode[T any](t Table, name string) (v T, ok bool) {
	text, ok := t.Get(name)
	return v, ok && json.Unmarshal(text, &v) == nil
}
