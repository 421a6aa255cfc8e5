package replicated

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"sync"
	"time"

	"ringo/api/errcode"
	"ringo/internal/wait"
)

const (
	// MaxBytes bounds all tables together, in JSON.
	MaxBytes = 1 << 20
	// tombstoneTime is how long a deletion is remembered. A node that was off for longer brings the value back.
	tombstoneTime = 90 * 24 * time.Hour
)

// Storage is node.state.
type Storage interface {
	// SetTables replaces the text in memory, and Flush waits until it is stored.
	SetTables(text []byte)
	Flush() error
	Capacity() uint64
}

// Config has the dependencies of Tables.
type Config struct {
	Node    string
	Storage Storage
	// Members names the other nodes of the cluster, and Send delivers an exchange to one's Receive.
	Members func() []string
	Send    func(ctx context.Context, node string, x Exchange) (Exchange, error)
}

// Entry is the latest change of a name.
type Entry struct {
	Table string `json:"table"`
	Name  string `json:"name"`
	Value []byte `json:"value"` // nil: deleted
	// Stamp is the time of the change in Unix milliseconds. It is always greater than the Stamp of the entry that
	// it replaces.
	Stamp int64  `json:"stamp"`
	Node  string `json:"node"`

	sequence uint64 // of this node's changes
}

// size estimates the entry's size in JSON.
func (e *Entry) size() int { return 64 + len(e.Table) + len(e.Name) + len(e.Node) + len(e.Value)*4/3 }

func (e *Entry) replaces(o *Entry) bool {
	return o == nil || cmp.Or(cmp.Compare(e.Stamp, o.Stamp), cmp.Compare(e.Node, o.Node), bytes.Compare(e.Value, o.Value)) > 0
}

func (e *Entry) expired() bool {
	return e.Value == nil && time.Since(time.UnixMilli(e.Stamp)) > tombstoneTime
}

type key struct{ table, name string }

// Tables are this node's copy. Any goroutine may use them.
type Tables struct {
	cfg     Config
	changed wait.Signal
	peers   Peers
	saving  sync.Mutex // held while the text is made and handed to the storage

	mu       sync.Mutex
	entries  map[key]*Entry // which are not changed in place
	size     int
	sequence uint64
	saved    uint64 // the sequence that is known to be stored
}

// Open returns the tables that a stored text has. With an error they are empty. It starts no goroutine.
func Open(c Config, text []byte) (t *Tables, err error) {
	t = &Tables{cfg: c, entries: map[key]*Entry{}}
	t.peers = Peers{Members: c.Members, Version: t.version, Exchange: t.exchange, Refusal: refusal}
	var all []Entry
	if len(text) > 0 {
		err = json.Unmarshal(text, &all)
	}
	if err == nil {
		t.merge(all)
	}
	t.saved = t.sequence
	return t, err
}

// Watch fires after a change, also one that another node has made.
func (t *Tables) Watch() *wait.Watch { return t.changed.Watch() }

// merge takes the entries that are newer, and reports whether there was any.
func (t *Tables) merge(all []Entry) (news bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range all {
		if old := t.entries[key{e.Table, e.Name}]; e.replaces(old) && (old != nil || !e.expired()) {
			t.put(&e)
			news = true
		}
	}
	return news
}

// put stores an entry under the next sequence number. The caller holds t.mu.
func (t *Tables) put(e *Entry) {
	k := key{e.Table, e.Name}
	if old := t.entries[k]; old != nil {
		t.size -= old.size()
	}
	t.sequence++
	e.sequence, t.entries[k], t.size = t.sequence, e, t.size+e.size()
	t.changed.Notify()
}

// change sets a value in memory, or deletes it if it is nil.
func (t *Tables) change(k key, value []byte, routine bool) error {
	e := &Entry{Table: k.table, Name: k.name, Value: bytes.Clone(value), Stamp: time.Now().UnixMilli(), Node: t.cfg.Node}
	t.mu.Lock()
	defer t.mu.Unlock()
	growth := e.size()
	if old := t.entries[k]; old != nil {
		e.Stamp, growth = max(e.Stamp, old.Stamp+1), growth-old.size()
	}
	// Half of the room is for what other nodes add meanwhile.
	limit, needed := min(MaxBytes, t.room()/2), uint64(t.size+growth)
	if routine {
		needed += limit / 4
	}
	if value != nil && growth > 0 && needed > limit {
		return errcode.Conflict.New(fmt.Sprintf("secrets, silences and the records of backups and replicas may take %d KiB on this node", limit>>10),
			"delete some, or give node.state a larger disk")
	}
	t.put(e)
	return nil
}

// room is the tables' share of node.state, which leaves enough for the settings.
func (t *Tables) room() uint64 { return t.cfg.Storage.Capacity() / 4 }

// since returns the entries that have changed after a sequence number, and the present one.
func (t *Tables) since(sequence uint64) (all []Entry, now uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if sequence == t.sequence {
		return nil, sequence
	}
	maps.DeleteFunc(t.entries, func(_ key, e *Entry) bool {
		if e.expired() {
			t.size -= e.size()
			return true
		}
		if e.sequence > sequence {
			all = append(all, *e)
		}
		return false
	})
	return all, t.sequence
}

// save stores the tables if they have changed. The result is a warning if they will not outlast a restart.
func (t *Tables) save() (warnings []string) {
	t.mu.Lock()
	done := t.saved == t.sequence
	t.mu.Unlock()
	if done {
		return nil
	}
	sequence, err := t.hand()
	if err == nil {
		err = t.cfg.Storage.Flush()
	}
	if err != nil {
		return []string{fmt.Sprintf("node %s forgets the change when it restarts, until another node tells it again: %v", t.cfg.Node, err)}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.saved = max(t.saved, sequence)
	return nil
}

// hand gives the present text to the storage.
func (t *Tables) hand() (sequence uint64, err error) {
	t.saving.Lock()
	defer t.saving.Unlock()
	all, sequence := t.since(0)
	text, err := json.Marshal(all)
	if uint64(len(text)) > t.room() {
		err = errcode.NoSpace.Errorf("node.state has no room for %d KiB of replicated tables", len(text)>>10)
	}
	if err == nil {
		t.cfg.Storage.SetTables(text)
	}
	return sequence, err
}
