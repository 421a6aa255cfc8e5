package control

import (
	"cmp"
	"slices"
	"sync"

	"ringo/api/v1"
	"ringo/node/migration"
)

// outgoing tracks the live migrations from this node, by VM. The zero value has none.
type outgoing struct {
	mu  sync.Mutex // guards all and its values
	all map[string]*v1.Moving
}

// begin tracks a migration until end is called. It ignores a precheck, and a second migration of a
// VM, which is about to be refused.
func (m *outgoing) begin(x v1.Moving, o *migration.Options) (end func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if o.Check || m.all[x.VM] != nil {
		return func() {}
	}
	if m.all == nil {
		m.all = map[string]*v1.Moving{}
	}
	m.all[x.VM] = &x
	progress := o.Progress
	o.Progress = func(done, total uint64) {
		m.mu.Lock()
		x.Done, x.Total = done, total
		m.mu.Unlock()
		if progress != nil {
			progress(done, total)
		}
	}
	return func() {
		m.mu.Lock()
		defer m.mu.Unlock()
		delete(m.all, x.VM)
	}
}

// list returns the migrations, sorted by VM.
func (m *outgoing) list() (all []v1.Moving) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, x := range m.all {
		all = append(all, *x)
	}
	slices.SortFunc(all, func(a, b v1.Moving) int { return cmp.Compare(a.VM, b.VM) })
	return all
}
