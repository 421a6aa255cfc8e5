package replicated

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
)

// Table maps names to values. The caller does not change a value that it is given.
type Table struct {
	tables *Tables
	name   string
}

// Table returns the named table. Table names are part of the stored format, and a node also keeps tables that it
// does not know.
func (t *Tables) Table(name string) Table { return Table{t, name} }

// Fleeting marks a table of short-lived values, such as requests, and returns it. All nodes get its changes, but only
// the writer stores one at once. A value is lost if all nodes restart and its writer stays away.
func (t Table) Fleeting() Table {
	t.tables.locked(func() { t.tables.fleeting[t.name] = true })
	return t
}

// Reserved lets Set exceed the room of the definitions by a quarter, and returns the table. It is for a table of
// bounded size that must work while users have filled that room.
func (t Table) Reserved() Table {
	t.tables.locked(func() { t.tables.reserved[t.name] = true })
	return t
}

// Get returns a value.
func (t Table) Get(name string) (value []byte, ok bool) {
	t.tables.mu.Lock()
	defer t.tables.mu.Unlock()
	if e := t.tables.values[t.name][name]; e != nil {
		value = e.Value
	}
	return value, value != nil
}

// All returns the values by their names.
func (t Table) All() map[string][]byte {
	t.tables.mu.Lock()
	defer t.tables.mu.Unlock()
	all := map[string][]byte{}
	for name, e := range t.tables.values[t.name] {
		all[name] = e.Value
	}
	return all
}

// Set changes a value. It waits a few seconds at most for the value to be stored here and on the other nodes. The
// warnings name the nodes that have not stored it. After an error, nothing has changed.
func (t Table) Set(ctx context.Context, name string, value []byte) (warnings []string, err error) {
	if err := t.set(name, value, asDefinition); err != nil {
		return nil, err
	}
	return t.tables.peers.Publish(ctx, t.tables.save), nil
}

// SetRecord is Set for a value that takes the room of the records. It is for what any user of a VM can write, which
// must not keep an administrator from storing a secret.
func (t Table) SetRecord(ctx context.Context, name string, value []byte) (warnings []string, err error) {
	if err := t.set(name, value, asRecord); err != nil {
		return nil, err
	}
	return t.tables.peers.Publish(ctx, t.tables.save), nil
}

// SetLater sets a value without waiting; it is stored and sent within seconds. SetLater is meant for a node's own
// records. These have their own room, so that they never keep a user from storing a secret.
func (t Table) SetLater(name string, value []byte) error { return t.set(name, value, asRecord) }

// Amend is SetLater for a frequent change, such as the progress of a job. All nodes get it, but only this node
// stores it at once. If all nodes restart and this one stays away, the others may have an earlier value, back to the
// name's last change that was no amendment.
func (t Table) Amend(name string, value []byte) error { return t.set(name, value, asAmendment) }

func (t Table) set(name string, value []byte, how manner) error {
	if value == nil {
		value = []byte{}
	}
	return t.tables.change(key{t.name, name}, value, how)
}

// Delete removes a value, and waits as Set does.
func (t Table) Delete(ctx context.Context, name string) (warnings []string) {
	t.DeleteLater(name)
	return t.tables.peers.Publish(ctx, t.tables.save)
}

// DeleteLater deletes a value without waiting for the deletion to be stored and sent.
func (t Table) DeleteLater(name string) {
	_ = t.tables.change(key{t.name, name}, nil, asRecord) // a deletion always fits
}

// Follower tells which names of a table have changed, so that a reader need not decode all values again.
type Follower struct {
	tables  *Tables
	changed map[string]bool // guarded by Tables.mu
}

// Follow returns a follower that lasts as long as the tables. At first all present names count as changed.
func (t Table) Follow() *Follower {
	t.tables.mu.Lock()
	defer t.tables.mu.Unlock()
	f := &Follower{t.tables, map[string]bool{}}
	for name := range t.tables.values[t.name] {
		f.changed[name] = true
	}
	t.tables.followers[t.name] = append(t.tables.followers[t.name], f)
	return f
}

// Changed returns the names that were set or deleted since the last call.
func (f *Follower) Changed() []string {
	f.tables.mu.Lock()
	defer f.tables.mu.Unlock()
	names := slices.Collect(maps.Keys(f.changed))
	f.changed = map[string]bool{}
	return names
}

// Decode returns a value that is in JSON.
func Decode[T any](t Table, name string) (v T, ok bool) {
	text, ok := t.Get(name)
	return v, ok && json.Unmarshal(text, &v) == nil
}
