package screen

import (
	"errors"
	"fmt"
	"sync"

	"ringo/devices/vga"
	"ringo/frontend/rfb"
	"ringo/internal/vmid"
	"ringo/memory/budget"
)

// ErrViewers says that a VM has as many viewers as it may.
var ErrViewers = errors.New("too many viewers")

// Limits on a VM's viewers, including screenshots in progress. Viewers without
// input have the lower limit, so that they cannot lock an operator out.
const (
	MaxViewers  = 8
	MaxWatchers = 6
)

// ViewerMemory is the heap that is charged for each.
const ViewerMemory = rfb.ServerMemory + vga.HostMemory

// Limiter admits viewers.
type Limiter struct {
	Heap *budget.Account

	mu      sync.Mutex
	viewers map[string]int // by the VM's key
}

// Admit counts a viewer of a VM until leave is called.
func (l *Limiter) Admit(vm vmid.Ref, withInput bool) (leave func(), err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if n := l.viewers[vm.Key()]; n >= MaxViewers || n >= MaxWatchers && !withInput {
		return nil, fmt.Errorf("VM %s: %w: its screen has %d", vm.Name, ErrViewers, n)
	}
	if !l.Heap.Take(ViewerMemory) {
		return nil, fmt.Errorf("VM %s: cannot show its screen: %w", vm.Name, budget.ErrExceeded)
	}
	if l.viewers == nil {
		l.viewers = map[string]int{}
	}
	l.viewers[vm.Key()]++
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.Heap.Give(ViewerMemory)
		l.viewers[vm.Key()]--
		if l.viewers[vm.Key()] == 0 {
			delete(l.viewers, vm.Key())
		}
	}, nil
}
