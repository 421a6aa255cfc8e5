package replicated

import (
	"fmt"
	"strings"

	"ringo/api/errcode"
	"ringo/node/health"
)

// The limits count entries by Entry.size. A small node.state has lower ones.
const (
	// MaxBytes bounds the definitions, and all entries of classic tables.
	MaxBytes = 1 << 20
	// maxRecordBytes holds two backup jobs for 10,000 VMs twice over. Records are texts, and compress to a quarter.
	maxRecordBytes = 16 << 20
	// maxDeletionBytes holds about 38,000 deletions. It fills only while a member is away.
	maxDeletionBytes = 4 << 20
)

// kind is a class of entries with a limit of its own, so that none takes the room of another.
type kind int

const (
	definitions kind = iota
	records
	deletions
	kinds
)

func (e *Entry) kind() kind {
	switch {
	case e.Value == nil:
		return deletions
	case e.Record:
		return records
	}
	return definitions
}

// budget is the state of one limit.
type budget struct {
	name        string // in the object of its alert
	what        string
	remedy      string
	used, limit int
}

func (b budget) error() error {
	return errcode.Conflict.New(fmt.Sprintf("%s may take %d KiB on this node", b.what, b.limit>>10), b.remedy)
}

// deletionsFullError refuses a new name. Forgetting deletions may make room.
type deletionsFullError struct{ error }

func (e deletionsFullError) Unwrap() error { return e.error }

// sized sets the limit to a part of node.state, but at most to a maximum.
func (b budget) sized(part uint64, most int) budget {
	b.limit = int(min(part, uint64(most)))
	if b.limit < most-most/100 { // an installed node's parts are just below the maxima
		b.remedy += ", or give node.state a larger disk"
	}
	return b
}

// budget returns the limit of one kind of entries. The caller holds t.mu.
func (t *Tables) budget(k kind) budget {
	capacity := t.cfg.Storage.Capacity()
	b := budget{used: t.used[k]}
	switch k {
	case definitions:
		b.name, b.what = "definitions", "secrets, silences, alerts and the definitions of replicas"
		b.remedy = "delete secrets, silences or alert rules that are no longer needed"
		return b.sized(capacity/8, MaxBytes)
	case records:
		b.name, b.what = "records", "the records of backups, replicas and VMs"
		b.remedy = "take VMs out of backup jobs"
		return b.sized(capacity/2, maxRecordBytes)
	}
	b.name, b.what = "deletions", "the deletions of secrets and records that a member has not heard of"
	b.remedy = "wait until all members answer"
	if len(t.lagging) > 0 {
		b.remedy = "start these nodes or remove them from the cluster: " + strings.Join(t.lagging, ", ")
	}
	return b.sized(capacity/8, maxDeletionBytes)
}

// classicBudget returns the one limit of classic tables. The caller holds t.mu.
func (t *Tables) classicBudget() budget {
	b := budget{
		name: "all", what: "secrets, silences and the records of backups and replicas", remedy: "finalize the upgrade",
		used: t.used[definitions] + t.used[records] + t.used[deletions],
	}
	return b.sized(t.cfg.Storage.Capacity()/8, MaxBytes)
}

// checkRoom refuses an entry of this node that does not fit in place of old, which may be nil. The caller holds t.mu.
func (t *Tables) checkRoom(e, old *Entry, how manner) error {
	if e.Value == nil {
		return nil
	}
	growth := e.size()
	if old != nil && (t.classic || old.kind() == e.kind()) {
		growth -= old.size()
	}
	var b budget
	if t.classic {
		b = t.classicBudget()
		if how != asDefinition {
			b.used += b.limit / 4 // records leave room for the secret that ends their errors
		}
	} else {
		// Each new name may become a deletion, and these are never refused.
		if d := t.budget(deletions); old == nil && d.used > d.limit {
			return deletionsFullError{d.error()}
		}
		b = t.budget(e.kind())
		if t.reserved[e.Table] {
			b.limit += b.limit / 4
		}
	}
	if growth > 0 && b.used+growth > b.limit {
		return b.error()
	}
	return nil
}

// Problems returns a warning for each limit that is nearly reached.
func (t *Tables) Problems() (all []health.Problem) {
	var budgets []budget
	t.locked(func() {
		if !t.classic {
			budgets = []budget{t.budget(definitions), t.budget(records), t.budget(deletions)}
			return
		}
		b := t.classicBudget()
		b.limit -= b.limit / 4 // where records are refused
		budgets = []budget{b}
	})
	for _, b := range budgets {
		if health.NearLimit(b.used, b.limit) {
			p := health.Warningf(health.Limit, "tables "+b.name, "%s take %d of %d KiB; %s", b.what, b.used>>10, b.limit>>10, b.remedy)
			all = append(all, p.OfCluster())
		}
	}
	return all
}
