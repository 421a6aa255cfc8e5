package schedule

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"sync"

	"ringo/api/bundle"
	"ringo/control/replicated"
)

// records is the table of records. Those that it has no room for are kept in memory, so that the jobs
// still run when they are due and not more often.
type records struct {
	table   replicated.Table
	changes *replicated.Follower

	mu       sync.Mutex
	overflow map[subject]record
	// byNode indexes the table by record.Node, so that a node's periodic work does not grow with the cluster.
	byNode map[string]map[subject]bool
	// decoded saves decoding the records of the node's VMs for each list and each look at the schedules.
	decoded map[subject]decodedRecord
}

type decodedRecord struct {
	text []byte
	record
}

// maxDecoded is the size at which decoded starts afresh. It is enough for two jobs of a node with the most VMs.
const maxDecoded = 2 * bundle.MaxVMs

func newRecords(table replicated.Table) *records {
	return &records{table: table, changes: table.Follow(), overflow: map[subject]record{}, byNode: map[string]map[subject]bool{}}
}

func (t *records) get(s subject) (record, bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.read(s)
}

func (t *records) read(s subject) (record, bool) {
	if r, ok := t.overflow[s]; ok {
		return r, true
	}
	text, ok := t.table.Get(s.String())
	if !ok {
		return record{}, false
	}
	if known, ok := t.decoded[s]; ok && bytes.Equal(known.text, text) {
		return known.record, true
	}
	var r record
	if json.Unmarshal(text, &r) != nil {
		return record{}, false
	}
	if t.decoded == nil || len(t.decoded) >= maxDecoded {
		t.decoded = map[subject]decodedRecord{}
	}
	t.decoded[s] = decodedRecord{text, r}
	return r, true
}

// has reports whether a subject has a record, without decoding it.
func (t *records) has(s subject) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	_, unstored := t.overflow[s]
	_, stored := t.table.Get(s.String())
	return stored || unstored
}

// index brings byNode up to date. The caller holds t.mu.
func (t *records) index() {
	for _, name := range t.changes.Changed() {
		s := subjectOf(name)
		r, ok := replicated.Decode[struct {
			Node string `json:"n"`
		}](t.table, name)
		if ok && t.byNode[r.Node][s] {
			continue
		}
		maps.DeleteFunc(t.byNode, func(_ string, subjects map[subject]bool) bool {
			delete(subjects, s)
			return len(subjects) == 0
		})
		if !ok {
			continue
		}
		if t.byNode[r.Node] == nil {
			t.byNode[r.Node] = map[subject]bool{}
		}
		t.byNode[r.Node][s] = true
	}
}

// nodes returns the nodes that have records.
func (t *records) nodes() []string {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.index()
	nodes := slices.Collect(maps.Keys(t.byNode))
	for _, r := range t.overflow {
		if !slices.Contains(nodes, r.Node) {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// of returns the records of some nodes.
func (t *records) of(nodes ...string) map[subject]record {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.index()
	all := map[subject]record{}
	for _, node := range nodes {
		for s := range t.byNode[node] {
			if r, ok := t.read(s); ok {
				all[s] = r
			}
		}
	}
	for s, r := range t.overflow {
		if slices.Contains(nodes, r.Node) {
			all[s] = r
		}
	}
	return all
}

// all returns the records of the whole cluster. It is for users' requests, and too slow for periodic work.
func (t *records) all() map[subject]record { return t.of(t.nodes()...) }

// update changes or adds a record.
func (t *records) update(s subject, change func(*record)) {
	t.mu.Lock()
	defer t.mu.Unlock()
	before, _ := t.read(s)
	r := before
	change(&r)
	if r == before {
		return
	}
	_, unstored := t.overflow[s]
	t.write(s, r, !unstored && r.amends(before))
}

// write puts a record into the table, or else into overflow. The caller holds t.mu.
func (t *records) write(s subject, r record, amendment bool) {
	set := t.table.SetLater
	if amendment {
		set = t.table.Amend
	}
	text, _ := json.Marshal(r) // it cannot fail
	if set(s.String(), text) == nil {
		delete(t.overflow, s)
	} else {
		t.overflow[s] = r
	}
}

// retry offers the table the chosen records that it had no room for, until it refuses one.
func (t *records) retry(chosen func(subject) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for s, r := range t.overflow {
		if !chosen(s) {
			continue
		}
		t.write(s, r, false)
		if _, refused := t.overflow[s]; refused {
			return
		}
	}
}

func (t *records) delete(s subject) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.overflow, s)
	t.table.DeleteLater(s.String())
}

// unstored counts the records that are only in memory.
func (t *records) unstored() int {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.overflow)
}
