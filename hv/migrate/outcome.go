package migrate

import (
	"errors"
	"fmt"
	"time"

	"ringo/internal/limits"
)

// refusalExpiry is how long a destination remembers an aborted migration. It would not commit it
// later either: the connection on which "go" could come is long gone.
const refusalExpiry = 24 * time.Hour

// ErrUnrecorded says that the destination could not record the commit, so only its restart shows
// whether it owns the VM. The source asks until then.
var ErrUnrecorded = errors.New("this node cannot record whether it owns the VM, and must be restarted")

// outcome is the result of a migration.
type outcome struct {
	at   time.Time
	done chan struct{} // closed when runs and err are set
	runs bool
	err  error // ErrUnrecorded or nil
}

// begin lets one caller decide the outcome of a migration; later callers get that outcome, and wait for it. So once Ask
// was told that a VM does not run here, it never will.
func (t *Destination) begin(id string) (decide func(runs bool, err error), known *outcome) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if o := t.outcomes[id]; o != nil {
		return nil, o
	}
	for old, o := range t.outcomes {
		if time.Since(o.at) > refusalExpiry && o.refused() {
			delete(t.outcomes, old)
		}
	}
	o := &outcome{at: time.Now(), done: make(chan struct{})}
	t.record(id, o)
	return func(runs bool, err error) {
		o.runs, o.err = runs, err
		close(o.done)
	}, nil
}

// checkID bounds the ID of a migration, which outcomes keeps for a day.
func checkID(id string) error {
	if len(id) > limits.MigrationID {
		return fmt.Errorf("%w: an ID of %d bytes", ErrProtocol, len(id))
	}
	return nil
}

// record stores an outcome. The caller holds mu.
func (t *Destination) record(id string, o *outcome) {
	if t.outcomes == nil {
		t.outcomes = map[string]*outcome{}
	}
	t.outcomes[id] = o
}

// refused reports whether the migration is known to be aborted.
func (o *outcome) refused() bool {
	select {
	case <-o.done:
		return !o.runs && o.err == nil
	default:
		return false
	}
}

// MarkActivated records a migration that was committed here before this node restarted.
func (t *Destination) MarkActivated(id string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	o := &outcome{at: time.Now(), done: make(chan struct{}), runs: true}
	close(o.done)
	t.record(id, o)
}

// forget drops a migration that its source has finished.
func (t *Destination) forget(id string) error {
	if err := t.Host.Forget(id); err != nil {
		return err
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.outcomes, id)
	return nil
}

// resolve reports whether a migration was committed. An unknown one is aborted for good.
func (t *Destination) resolve(id string) (runs bool, err error) {
	decide, known := t.begin(id)
	if decide != nil {
		decide(false, nil)
		return false, nil
	}
	<-known.done
	return known.runs, known.err
}

// track marks a migration as in progress.
func (t *Destination) track(id string) (end func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.active == nil {
		t.active = map[string]bool{}
	}
	t.active[id] = true
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.active, id)
	}
}

// forgotten reports whether a migration may have been committed before this node's restart, without a trace: the node
// stored no records then, or has none now.
func (t *Destination) forgotten(q question) bool {
	stateless := q.Stateless || t.Host.Stateless()
	t.mu.Lock()
	defer t.mu.Unlock()
	return stateless && !t.active[q.ID] && t.outcomes[q.ID] == nil
}
