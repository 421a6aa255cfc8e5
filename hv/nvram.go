package hv

import (
	"sync"

	"ringo/machine"
	"ringo/machine/nvram"
)

// NVRAM is the state that a VM keeps while it is off, as an encoded nvram.Record. It is empty for a
// machine version without a Q35. It is safe for concurrent use.
type NVRAM struct {
	changed func()

	mu      sync.Mutex
	stored  []byte
	machine *machine.Machine // has the current content while it is not nil
}

// NVRAM returns the VM's NVRAM.
func (vm *VM) NVRAM() *NVRAM { return &vm.nvram }

// Get returns the current content, which must not be changed.
func (n *NVRAM) Get() ([]byte, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.machine == nil {
		return n.stored, nil
	}
	r, err := n.machine.NVRAM()
	if err != nil {
		return nil, err
	}
	return r.Encode()
}

// Set sets the content for the next start of a VM that is off. That start fails if the content is corrupt.
func (n *NVRAM) Set(stored []byte) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stored = stored
}

func (n *NVRAM) record() (nvram.Record, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return nvram.Decode(n.stored)
}

// attachNVRAM hands the content over to a machine that has booted or was restored.
func (b *board) attachNVRAM() {
	if n := &b.vm.nvram; b.vm.version.Has(machine.Q35) {
		n.mu.Lock()
		n.machine = b.machine
		n.mu.Unlock()
		n.changed()
	}
}

// detach takes the content out of a machine that is about to be freed.
func (n *NVRAM) detach() error {
	last, err := n.Get()
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.machine = nil; err == nil {
		n.stored = last
	}
	return err
}
