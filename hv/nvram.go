package hv

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"ringo/machine"
	"ringo/machine/nvram"
	"ringo/machine/output"
	"ringo/snapshot"
)

// NVRAM is the state that a VM keeps while it is off, as an encoded nvram.Record. It is empty for a
// machine version without a Q35. It is safe for concurrent use.
type NVRAM struct {
	changed    func()
	committing atomic.Pointer[chan struct{}] // nil unless the vCPUs wait; see commitVariables
	queued     atomic.Bool                   // the last commit has not read the content yet
	dirty      atomic.Bool                   // since the last checkpoint

	mu      sync.Mutex
	repaid  time.Time // when a whole burst of commits is allowed again
	stored  []byte
	machine *machine.Machine // has the current content while it is not nil
	// released is the content at the last acknowledged checkpoint. It counts while its gate holds output.
	released struct {
		gate    *output.Gate
		content []byte
		err     error
	}
}

// NVRAM returns the VM's NVRAM.
func (vm *VM) NVRAM() *NVRAM { return &vm.nvram }

// Get returns the current content, which must not be changed.
func (n *NVRAM) Get() ([]byte, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if r := &n.released; r.gate != nil && r.gate.IsHolding() {
		return r.content, r.err
	}
	return n.current()
}

// written is called after each change by the guest.
func (n *NVRAM) written() {
	n.dirty.Store(true)
	n.changed()
}

// commit sets the content that Get returns while gate holds output.
func (n *NVRAM) commit(gate *output.Gate, content []byte, err error) {
	n.mu.Lock()
	n.released.gate, n.released.content, n.released.err = gate, content, err
	n.mu.Unlock()
	n.changed()
}

// current encodes the content. mu is held.
func (n *NVRAM) current() ([]byte, error) {
	if n.machine == nil {
		return n.stored, nil
	}
	r, err := n.machine.NVRAM()
	if err != nil {
		return nil, err
	}
	content, err := r.Encode()
	if err != nil || r.TPM != nil {
		return content, err
	}
	return nvram.WithTPM(content, n.stored) // an unused one that came by live migration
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
	n := &b.vm.nvram
	if b.vm.version.Has(machine.Q35) {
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
	n.machine, n.released.gate = nil, nil
	if err == nil {
		n.stored = last
	}
	return err
}

// storeNVRAM implements machine.Config.StoreNVRAM.
func (b *board) storeNVRAM(done func(error)) {
	vm := b.vm
	vm.nvram.dirty.Store(true)
	if vm.cfg.SyncNVRAM == nil {
		done(nil)
		return
	}
	go func() {
		err := b.output.Commit(context.Background())
		if err == nil {
			err = vm.cfg.SyncNVRAM()
		}
		done(err)
	}()
}

// unusedTPM is the last section of a migrating VM's state if its NVRAM has a TPM and its machine has
// none. The payload is a record with only that.
var unusedTPM = snapshot.Schema{Name: "unused-tpm", Version: 1}

func (vm *VM) saveUnusedTPM(w *snapshot.Writer) error {
	sections, err := vm.unusedTPMSections()
	if len(sections) == 0 {
		return err
	}
	return w.Section(&sections[0])
}

// unusedTPMSections returns that section, or none.
func (vm *VM) unusedTPMSections() ([]snapshot.Section, error) {
	if vm.cfg.TPM {
		return nil, nil
	}
	n := &vm.nvram
	n.mu.Lock()
	defer n.mu.Unlock()
	record, err := nvram.WithTPM(nil, n.stored)
	if err != nil || record == nil {
		return nil, err
	}
	return []snapshot.Section{{Schema: unusedTPM, Instance: unusedTPM.Name, Payload: record}}, nil
}

func (n *NVRAM) restoreUnusedTPM(s *snapshot.Section) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	stored, err := nvram.WithTPM(n.stored, s.Payload)
	if err == nil {
		n.stored = stored
	}
	return err
}
