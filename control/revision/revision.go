package revision

import (
	"strconv"
	"strings"
	"sync"

	"ringo/control/version"
)

// maxGone is how many removed keys a Tracker remembers. A client that has missed more gets all entries.
const maxGone = 1024

// Tracker remembers when each entry of a list has last changed. Any goroutine may use it.
type Tracker[T any] struct {
	key  func(*T) string
	same func(before, now *T) bool
	id   string

	mu      sync.Mutex // guards what follows
	now     uint64
	oldest  uint64 // the revision from which on gone is complete
	entries map[string]*entry[T]
	gone    map[string]uint64 // with the revision that has removed each
}

type entry[T any] struct {
	value         T
	changed, seen uint64
	hadTwin       bool // the last list had its key more than once
}

// New returns a tracker. same may ignore what the client learns in another way.
func New[T any](key func(*T) string, same func(before, now *T) bool) *Tracker[T] {
	return &Tracker[T]{key: key, same: same, id: version.NewID(), entries: map[string]*entry[T]{}, gone: map[string]uint64{}}
}

// Changes says how a list differs from an earlier revision.
type Changes struct {
	Revision string
	// Known is false if the earlier revision was not. All entries then count as changed.
	Known   bool
	Changed []bool   // for each entry of the list
	Gone    []string // keys, in any order
}

// Compare makes a list the newest revision, and compares it with an earlier one. The tracker keeps the entries, so nobody
// may change what they point to. Entries with the same key always count as changed.
func (t *Tracker[T]) Compare(list []T, since string) Changes {
	t.mu.Lock()
	defer t.mu.Unlock()
	earlier, known := t.parse(since)
	t.now++
	entries := make([]*entry[T], len(list))
	for i := range list {
		entries[i] = t.enter(&list[i])
	}
	t.removeUnseen()

	c := Changes{Revision: t.id + "-" + strconv.FormatUint(t.now, 10), Known: known && earlier >= t.oldest, Changed: make([]bool, len(list))}
	for i, e := range entries {
		c.Changed[i] = !c.Known || e.changed > earlier
	}
	for key, removed := range t.gone {
		if c.Known && removed > earlier {
			c.Gone = append(c.Gone, key)
		}
	}
	return c
}

func (t *Tracker[T]) parse(revision string) (n uint64, ok bool) {
	number, mine := strings.CutPrefix(revision, t.id+"-")
	n, err := strconv.ParseUint(number, 10, 64)
	return n, mine && err == nil && n <= t.now
}

func (t *Tracker[T]) enter(value *T) *entry[T] {
	key := t.key(value)
	e := t.entries[key]
	if e == nil {
		e = &entry[T]{changed: t.now}
		t.entries[key] = e
		delete(t.gone, key)
	} else if e.seen == t.now || e.hadTwin || !t.same(&e.value, value) {
		e.changed = t.now
	}
	e.hadTwin = e.seen == t.now
	e.value, e.seen = *value, t.now
	return e
}

func (t *Tracker[T]) removeUnseen() {
	for key, e := range t.entries {
		if e.seen != t.now {
			delete(t.entries, key)
			t.gone[key] = t.now
		}
	}
	if len(t.gone) > maxGone {
		clear(t.gone)
		t.oldest = t.now
	}
}
