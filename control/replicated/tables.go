package replicated

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"slices"
	"sync"
	"time"

	"ringo/internal/panics"
	"ringo/internal/release"
	"ringo/internal/wait"
)

// Storage is node.state.
type Storage interface {
	// SetTables replaces the text in memory, and Flush waits until it is stored. A text that extends the last one
	// costs only its new part.
	SetTables(text []byte)
	Flush() error
	Capacity() uint64
}

// Config has the dependencies of Tables.
type Config struct {
	Node    string
	Storage Storage
	// Level returns the node's level. nil stands for the newest.
	Level func() release.Level
	// Members names the other nodes of the cluster, and Send delivers an exchange to one's Receive.
	Members func() []string
	Send    func(ctx context.Context, node string, x Exchange) (Exchange, error)
}

// Tables are this node's copy. Any goroutine may use them.
type Tables struct {
	cfg     Config
	changed wait.Signal
	peers   Peers
	turn    chan struct{} // holds a token while a comparison moves entries

	saving sync.Mutex // held while the text is made and handed to the storage; guards text
	text   storedText

	mu        sync.Mutex
	classic   bool                         // the level is below 0.5
	values    map[string]map[string]*Entry // by table and name. An entry is never changed in place
	deletions map[key]*Entry
	used      [kinds]int // the sizes of the entries
	sequence  uint64     // grows with each change
	horizon   int64      // the deletions up to this stamp are forgotten
	followers map[string][]*Follower

	unsaved  map[key]*Entry  // what the next save appends
	packed   uint64          // the sequence up to which all entries may be in the stored text
	fleeting map[string]bool // the tables of Table.Fleeting
	reserved map[string]bool // the tables of Table.Reserved
	due      uint64          // the sequence that must be stored
	saved    uint64          // the sequence that is known to be stored

	own      map[key]*Entry // the entries that this node has made since its start
	outgoing uint64         // the sequence at which this node last had something to tell the members
	// failing has the members whose last exchange has failed. The value says that the member lacks entries of own.
	failing map[string]bool

	summarized *Summary          // nil if the entries have changed since
	agreed     map[string]uint64 // for each member, the last sequence at which it had the same entries
	lagging    []string          // the members that keep deletions from being forgotten
	complete   bool              // see Complete
}

// Open returns the tables that a stored text has. With an error they are empty. It starts no goroutine.
func Open(c Config, text []byte) (*Tables, error) {
	t := &Tables{
		cfg: c, turn: make(chan struct{}, 1), values: map[string]map[string]*Entry{}, deletions: map[key]*Entry{},
		followers: map[string][]*Follower{}, unsaved: map[key]*Entry{}, own: map[key]*Entry{}, failing: map[string]bool{},
		agreed: map[string]uint64{}, fleeting: map[string]bool{}, reserved: map[string]bool{},
	}
	t.peers = Peers{Members: c.Members, Version: t.version, Exchange: t.exchange, Refusal: refusal}
	t.classic = t.levelIsClassic()
	all, horizon, err := decodeText(text)
	if err != nil {
		return t, err
	}
	t.horizon = horizon
	t.merge(all)
	clear(t.unsaved)
	t.saved, t.packed = t.sequence, t.sequence
	if t.classic && isPacked(text) {
		t.requireSave()
	}
	return t, nil
}

// Watch fires after a change, also one that another node has made.
func (t *Tables) Watch() *wait.Watch { return t.changed.Watch() }

func (t *Tables) locked(f func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	f()
}

func (t *Tables) levelIsClassic() bool { return t.cfg.Level != nil && t.cfg.Level() < release.Level05 }

func (t *Tables) isClassic() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.classic
}

// followLevel switches to the formats of the node's present level. The caller holds t.mu.
func (t *Tables) followLevel() {
	classic := t.levelIsClassic()
	if classic == t.classic {
		return
	}
	t.classic = classic
	t.peers.recheckAll() // what a member is known to have means something else now
	if classic {
		t.requireSave()
	}
}

// find returns the entry of a name, or nil. The caller holds t.mu.
func (t *Tables) find(k key) *Entry {
	if e := t.values[k.table][k.name]; e != nil {
		return e
	}
	return t.deletions[k]
}

// entries yields the values and the deletions. The caller holds t.mu.
func (t *Tables) entries() iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		for _, table := range t.values {
			for _, e := range table {
				if !yield(e) {
					return
				}
			}
		}
		for _, e := range t.deletions {
			if !yield(e) {
				return
			}
		}
	}
}

// since returns the entries that have changed after a sequence number, and the present one.
func (t *Tables) since(sequence uint64) (all []Entry, now uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if sequence == t.sequence {
		return nil, sequence
	}
	for e := range t.entries() {
		if t.isForgotten(e) {
			t.remove(e)
		} else if e.sequence > sequence {
			all = append(all, *e)
		}
	}
	return all, t.sequence
}

// merge takes the entries that are newer, and reports whether there was any.
func (t *Tables) merge(all []Entry) (news bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range all {
		if old := t.find(e.key()); e.replaces(old) && (old != nil || !t.isForgotten(&e)) {
			t.put(new(e))
			news = true
		}
	}
	return news
}

// put takes an entry under the next sequence number. The caller holds t.mu.
func (t *Tables) put(e *Entry) {
	k := e.key()
	old := t.find(k)
	if old != nil {
		t.remove(old)
	}
	t.sequence++
	e.sequence, e.sum = t.sequence, e.checksum()
	if e.stored = t.mustStore(e, old); e.stored {
		t.unsaved[k], t.due = e, t.sequence
	}
	if e.Value != nil || e.Stamp > t.horizon {
		t.add(e)
	}
	for _, f := range t.followers[e.Table] {
		f.changed[e.Name] = true
	}
	t.changed.Notify()
}

// add files an entry whose name has none. The caller holds t.mu.
func (t *Tables) add(e *Entry) {
	switch {
	case e.Value == nil:
		t.deletions[e.key()] = e
	case t.values[e.Table] == nil:
		t.values[e.Table] = map[string]*Entry{e.Name: e}
	default:
		t.values[e.Table][e.Name] = e
	}
	t.used[e.kind()] += e.size()
	t.summarized = nil
}

// remove undoes add. The caller holds t.mu.
func (t *Tables) remove(e *Entry) {
	delete(t.values[e.Table], e.Name)
	delete(t.deletions, e.key())
	delete(t.own, e.key())
	t.used[e.kind()] -= e.size()
	t.summarized = nil
}

// manner says how a change is made.
type manner int

const (
	asDefinition manner = iota
	asRecord
	asAmendment
)

// change sets a value in memory, or deletes it if it is nil.
func (t *Tables) change(k key, value []byte, how manner) error {
	err := t.tryChange(k, value, how)
	if errors.As(err, new(deletionsFullError)) {
		t.forget()
		err = t.tryChange(k, value, how)
	}
	return err
}

func (t *Tables) tryChange(k key, value []byte, how manner) error {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.followLevel()
	e := &Entry{Table: k.table, Name: k.name, Value: bytes.Clone(value), Node: t.cfg.Node}
	e.Stamp = max(time.Now().UnixMilli(), t.horizon+1)
	old := t.find(k)
	if old != nil {
		e.Stamp = max(e.Stamp, old.Stamp+1)
	}
	if !t.classic && value != nil {
		e.Record = how != asDefinition
		if how == asAmendment && old != nil && old.Value != nil {
			e.Amends = old.base()
		}
	}
	if err := t.checkRoom(e, old, how); err != nil {
		return err
	}
	t.put(e)
	t.own[k], t.outgoing = e, t.sequence
	return nil
}

// Run stores and sends changes, and catches up with the nodes that were not reached, until ctx ends.
func (t *Tables) Run(ctx context.Context) { panics.WithGroup(ctx, t.run) }

func (t *Tables) run(ctx context.Context, running *panics.Group) {
	running.Go(func() {
		for wait.Sleep(ctx, retryTime) {
			t.locked(t.followLevel)
			if t.save() != nil {
				wait.Sleep(ctx, refusedTime) // the next change tries at once
			}
		}
	})
	running.Go(func() { t.patrol(ctx) })
	t.peers.run(ctx, running)
}

// Current reports whether this node has heard since its start from another member, if there is any.
// Until then its tables may lack what was changed while it was off.
func (t *Tables) Current() bool { return t.peers.heard() }

// Complete is Current for a reader of amendments, which only their writers have stored. It reports whether this node
// has heard from all members or from one whose tables are complete, or has waited long enough for that.
func (t *Tables) Complete() bool {
	var classic, complete bool
	t.locked(func() { classic, complete = t.classic, t.complete })
	if classic {
		return t.Current()
	}
	return complete || t.peers.heardAll()
}

// patrol compares the tables with one member after the other, and forgets old deletions, until ctx ends.
func (t *Tables) patrol(ctx context.Context) {
	began, last := time.Now(), t.cfg.Node
	for wait.Sleep(ctx, patrolTime) {
		members := slices.Sorted(slices.Values(t.cfg.Members()))
		t.locked(func() {
			t.complete = t.complete || time.Since(began) >= startPatience
			t.dropFormerMembers(members)
		})
		if t.isClassic() {
			continue
		}
		t.forget()
		if len(members) > 0 {
			last = members[max(slices.IndexFunc(members, func(m string) bool { return m > last }), 0)]
			t.peers.recheck(last)
		}
	}
}
