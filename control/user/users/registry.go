package users

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/keys"
	"ringo/control/event"
	"ringo/internal/wait"
	"ringo/node/log"
	"ringo/node/store"
)

// maxBytes bounds the changes, in JSON. Only removals and revocations go beyond it.
const maxBytes = 512 << 10

// Registry has the directory that is in effect. Any goroutine may use it.
type Registry struct {
	store   *store.Store
	events  *event.Feed
	current atomic.Pointer[state]
	changed wait.Signal

	merging sync.Mutex // held while current is replaced; guards base
	base    *keys.Node // with the users of the bundle
}

// state is one version of the directory.
type state struct {
	keys    *keys.Node     // the bundle's with the changes
	changes keys.Directory // since the bundle
	version uint64
}

// Open applies the stored changes and key rotations to the keys of the bundle.
func Open(base *keys.Node, s *store.Store, events *event.Feed, l *log.Source) *Registry {
	base, err := s.Keys(base)
	if err != nil {
		l.Logf(log.LevelError, "the node has the keys of its bundle: %v", err)
	}
	changes, err := s.Access(base)
	if err != nil {
		l.Logf(log.LevelError, "only the users of the bundle are known: %v", err)
	}
	r := &Registry{base: base, store: s, events: events}
	r.current.Store(&state{keys: base.With(changes), changes: changes, version: 1})
	return r
}

// Keys are the node's keys with the present users. They are not changed in place.
func (r *Registry) Keys() *keys.Node { return r.current.Load().keys }

// SetKeys puts rotated keys into effect. The users stay.
func (r *Registry) SetKeys(k *keys.Node) {
	r.merging.Lock()
	defer r.merging.Unlock()
	next := *r.current.Load()
	r.base, next.keys = k.WithUsers(r.base.Directory), k.WithUsers(next.keys.Directory)
	r.current.Store(&next)
	r.changed.Notify()
}

// Changes are the differences from the bundles.
func (r *Registry) Changes() keys.Directory { return r.current.Load().changes }

// Watch fires after a change.
func (r *Registry) Watch() *wait.Watch { return r.changed.Watch() }

// merge puts changes into effect, and reports whether any was new.
func (r *Registry) merge(d keys.Directory) bool {
	r.merging.Lock()
	defer r.merging.Unlock()
	old, now := r.current.Load(), time.Now()
	changes := old.changes.Merge(d).Pruned(now)
	if reflect.DeepEqual(changes, old.changes.Pruned(now)) {
		return false
	}
	r.current.Store(&state{keys: r.base.With(changes), changes: changes, version: old.version + 1})
	r.store.SetAccess(r.base, changes)
	r.changed.Notify()
	r.events.Changed("users")
	return true
}

// save stores the changes. The result is a warning if they will not outlast a restart.
func (r *Registry) save() (warnings []string) {
	if err := r.store.Flush(); err != nil {
		return []string{fmt.Sprintf("node %s forgets the change when it restarts, until another node or a new bundle tells it again: %v", r.Keys().Name, err)}
	}
	return nil
}

// fits reports whether more entries can be added. They get at most a quarter of the store, so that the
// settings can always be changed.
func (r *Registry) fits(d keys.Directory) bool {
	text, err := json.Marshal(r.Changes().Merge(d).Pruned(time.Now()))
	return err == nil && uint64(len(text)) <= min(maxBytes, r.store.Capacity()/4)
}

// UserID returns the ID of the user who currently has a name, or "".
func (r *Registry) UserID(name string) string {
	if u := r.Keys().User(name); u != nil {
		return u.ID
	}
	return ""
}

// Keyed turns a version that hashes secrets into an HMAC, so that a client cannot use it to test guesses of those
// secrets.
func (r *Registry) Keyed(version string) string {
	h := hmac.New(sha256.New, r.Keys().Secret)
	h.Write([]byte("version " + version))
	return hex.EncodeToString(h.Sum(nil)[:8])
}
