package vm

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"ringo/api/errcode"
	"ringo/internal/oplock"
	"ringo/machine/nvram"
	"ringo/node/log"
	"ringo/storage/crypt/poolkey"
)

const (
	// storeDelay is how long after a change the NVRAM is stored. Firmware writes in bursts.
	storeDelay = time.Second
	// After storeBurst consecutive writes, and after a failure, writes are limited to one per storePeriod.
	storeBurst  = 16
	storePeriod = 15 * time.Second
)

// ErrNVRAMSize means that the content of a guest's flash is too large to be stored.
var ErrNVRAMSize = errcode.Conflict.New("delete some in the guest", "")

// CheckNVRAM refuses content that is too large to be stored.
func CheckNVRAM(content []byte) error {
	if size := nvram.Size(content); size > nvram.MaxStored {
		return fmt.Errorf("they take %d KiB, and at most %d are kept; %w", (size+1023)>>10, nvram.MaxStored>>10, ErrNVRAMSize)
	}
	return nil
}

// errNoStore is the error of Sync for a VM that is deleted, or that the cluster has not adopted yet.
var errNoStore = errors.New("its NVRAM has no store at present")

// NVRAM stores a VM's UEFI variables, clock offset and generation ID shortly after each change, and
// its TPM at once: in the config store, or for an HA VM in the cluster. It is safe for concurrent use.
type NVRAM struct {
	vm      *VM
	dirty   atomic.Bool // and a timer runs
	repaid  time.Time   // when a whole burst is allowed again; it belongs to whoever has set dirty
	problem atomic.Pointer[error]
	key     atomic.Pointer[poolkey.Key] // nil unless it is sealed (nvramseal.go); replaced under mu
	opener  atomic.Pointer[poolkey.Key] // of the sealed record that was read last

	replacements atomic.Uint64

	filing  oplock.Mutex // guards filedAs; taken after mu
	filedAs string       // the name of a local VM's record in the config store

	mu      oplock.Mutex // one write at a time; guards the fields below
	stored  []byte
	inDoubt bool                   // the last write has failed, or had another key
	store   func([]byte) error     // nil for an HA VM until the cluster has adopted it
	load    func() ([]byte, error) // nil once stored is known
}

// NVRAM returns the VM's NVRAM.
func (v *VM) NVRAM() *NVRAM { return &v.nvram }

// Get returns the current content, which is empty for a VM that has none.
func (n *NVRAM) Get() ([]byte, error) {
	content, err := n.vm.machine().NVRAM().Get()
	if err != nil || nvram.SealedWith(content) == "" {
		return content, err
	}
	return n.open(content)
}

// Attach sets where the content is stored, and the content that is stored there now. A powered-on VM
// keeps its own content.
func (n *NVRAM) Attach(stored []byte, store func([]byte) error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stored, n.store, n.load = stored, store, nil
	if m := n.vm.machine(); IsOn(m.State()) {
		n.changed()
	} else {
		m.NVRAM().Set(stored)
	}
}

// AttachLater connects the NVRAM of a powered-on VM to its store. It does not wait for load, which returns the stored
// content.
func (n *NVRAM) AttachLater(load func() ([]byte, error), store func([]byte) error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.load, n.store = load, store
	n.StartFlush()
}

// Set replaces and stores the content of a stopped VM. It fails as persist does.
func (n *NVRAM) Set(content []byte) error {
	return n.vm.operate(func() error {
		m := n.vm.machine()
		if IsOn(m.State()) {
			return fmt.Errorf("VM %s: its NVRAM cannot be replaced: %w", n.vm.Name(), ErrRunning)
		}
		m.NVRAM().Set(content)
		return n.persist()
	})
}

// persist stores content that the VM has just been given, and waits for that where it matters. Without a TPM, the
// retries of Flush are enough, if there are any.
func (n *NVRAM) persist() error {
	err := n.Sync()
	n.replacements.Add(1)
	if err == nil {
		return nil
	}
	if content, _ := n.Get(); n.vm.keeper().retriesNVRAM() && !nvram.HasTPM(content) {
		return nil
	}
	return fmt.Errorf("VM %s: its TPM or UEFI variables cannot be stored: %w", n.vm.Name(), err)
}

// Replacements counts how often the VM has been given content. The guest's own writes do not count. It grows only after
// the attempt to store that content.
func (n *NVRAM) Replacements() uint64 { return n.replacements.Load() }

// SetCopy sets the content from a snapshot or from another VM, and begins a new generation.
func (n *NVRAM) SetCopy(content []byte) error {
	content, err := nvram.NewGeneration(content)
	if err != nil {
		return err
	}
	return n.Set(content)
}

// changed schedules a write of the content. It does not block.
func (n *NVRAM) changed() {
	if n.dirty.Swap(true) {
		return
	}
	time.AfterFunc(n.nextDelay(), func() {
		n.dirty.Store(false)
		_ = n.vm.guard(func() error {
			n.Flush()
			return nil
		}) // it logs a panic
	})
}

// nextDelay bounds how often a guest can make the node write. The periods of all VMs end together,
// so that they share a write.
func (n *NVRAM) nextDelay() time.Duration {
	now := time.Now()
	debt := max(n.repaid.Sub(now), 0)
	if debt >= storeBurst*storePeriod {
		n.repaid = now.Add((storeBurst + 2) * storePeriod) // until the guest rests for two periods
	} else if n.problem.Load() == nil {
		n.repaid = now.Add(debt + storePeriod)
		return storeDelay
	}
	return storeDelay + now.Truncate(storePeriod).Add(storePeriod).Sub(now)
}

// Flush stores the content now, if it has changed. A failure is reported by Problem, and retried.
func (n *NVRAM) Flush() { _ = n.Sync() }

// StartFlush calls Flush on another goroutine, and closes the result afterwards.
func (n *NVRAM) StartFlush() <-chan struct{} {
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = n.vm.guard(n.Sync) // it logs a panic
	}()
	return done
}

// Sync stores the content, and returns nil if the TPM's state is durable. UEFI variables that are too large do not
// prevent that: the TPM is then stored with the last variables that fitted.
func (n *NVRAM) Sync() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.store == nil || n.vm.state().deleted {
		return errNoStore
	}
	loadErr := n.loadStored()
	if loadErr == nil && n.restsSealed() {
		n.report("", nil)
		return nil
	}
	content, err := n.Get()
	if err = cmp.Or(err, loadErr); err == nil {
		err = n.chooseKey(content)
	}
	tooLarge := CheckNVRAM(content)
	if err == nil && tooLarge != nil {
		content, err = nvram.WithTPM(n.stored, content)
	}
	// A write that has failed may have taken effect.
	if err == nil && (n.inDoubt || !bytes.Equal(content, n.stored)) {
		err = n.store(content)
		n.inDoubt = err != nil
	}
	if err == nil {
		n.stored = content
		n.report("UEFI variables", tooLarge)
		return nil
	}
	if nvram.HasTPM(content) {
		n.report("a TPM and UEFI variables", err)
	} else {
		n.report("UEFI variables", err)
	}
	if !n.vm.manager.closing.Load() {
		n.changed()
	}
	return err
}

// loadStored completes AttachLater. The caller holds mu.
func (n *NVRAM) loadStored() (err error) {
	if n.load != nil {
		if n.stored, err = n.load(); err == nil {
			n.load = nil
		}
	}
	return err
}

// report sets the result of Problem, and logs a new one.
func (n *NVRAM) report(what string, err error) {
	if err == nil {
		n.problem.Store(nil)
		return
	}
	err = fmt.Errorf("has %s that are not stored: %w", what, err)
	if n.problem.Swap(&err) == nil {
		n.vm.log.Logf(log.LevelWarn, "VM %s: %v", n.vm.Name(), err)
	}
}

// Problem returns why the content is not stored; nil if it is. Its text follows the VM's name.
func (n *NVRAM) Problem() error {
	if p := n.problem.Load(); p != nil {
		return *p
	}
	return nil
}

// attachLocal stores the content of a local VM in the config store.
func (n *NVRAM) attachLocal(stored []byte) {
	n.filing.Lock()
	n.filedAs = n.vm.Name()
	n.filing.Unlock()
	n.Attach(stored, func(content []byte) error {
		n.filing.Lock()
		defer n.filing.Unlock()
		return n.vm.manager.env.Config.Store().SetNVRAM(n.filedAs, n.Sealed(content))
	})
}

// renameRecord calls commit, which moves the record of a local VM to a new name. No write of the guest goes to the
// old name afterwards.
func (n *NVRAM) renameRecord(to string, commit func() error) error {
	n.filing.Lock()
	defer n.filing.Unlock()
	if err := commit(); err != nil {
		return err
	}
	n.filedAs = to
	return nil
}
