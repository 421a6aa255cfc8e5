package server

import (
	"cmp"
	"slices"
	"sync"

	"ringo/api/v1"
	"ringo/node/migration"
)

// moving are the VMs that leave this node at this moment, by name. The zero value has none.
type moving struct {
	mu  sync.Mutex
	all map[string]*v1.Moving
}

// begin notes a move until the function that it gives is called. A VM makes one at a time: the
// second is about to be refused.
func (m *moving) begin(x v1.Moving, o *migration.Options) (end func()) {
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

// list gives them by name.
func (m *moving) list() (all []v1.Moving) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, x := range m.all {
		all = append(all, *x)
	}
	slices.SortFunc(all, func(a, b v1.Moving) int { return cmp.Compare(a.VM, b.VM) })
	return all
}
