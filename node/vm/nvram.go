package vm

import (
	"bytes"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"ringo/machine/nvram"
	"ringo/node/log"
)

const (
	// maxNVRAM is the largest encoded NVRAM that is stored. Secure Boot's keys take 7 KiB, and a
	// current revocation list 20 more.
	maxNVRAM = 64 << 10
	// storeDelay is how long after a change the NVRAM is stored. Firmware writes in bursts.
	storeDelay = time.Second
	// storeRate bounds, in bytes a second, what a guest can make the node write.
	storeRate = 8 << 10
	// retryDelay is the wait after a failure.
	retryDelay = 10 * time.Second
)

// NVRAM stores a VM's UEFI variables, clock offset and generation ID, shortly after each change: in
// the config store, or for an HA VM in the cluster. Any goroutine may use it.
type NVRAM struct {
	vm      *VM
	dirty   atomic.Bool  // and a timer runs
	delay   atomic.Int64 // added to storeDelay after the last write
	problem atomic.Pointer[string]

	mu     sync.Mutex // one write at a time; guards what follows
	stored []byte
	store  func([]byte) error // nil for an HA VM until the cluster has adopted it
}

// NVRAM is the VM's.
func (v *VM) NVRAM() *NVRAM { return &v.nvram }

// Get gives the current content, which is empty for a VM that has none.
func (n *NVRAM) Get() ([]byte, error) { return n.vm.machine().NVRAM().Get() }

// Attach names where the content is stored, and what is there now. A VM that is on keeps its own.
func (n *NVRAM) Attach(stored []byte, store func([]byte) error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stored, n.store = stored, store
	if m := n.vm.machine(); IsOn(m.State()) {
		n.changed()
	} else {
		m.NVRAM().Set(stored)
	}
}

// Set replaces and stores the content of a stopped VM.
func (n *NVRAM) Set(content []byte) error {
	return n.vm.operate(func() error {
		m := n.vm.machine()
		if IsOn(m.State()) {
			return fmt.Errorf("VM %s: its NVRAM cannot be replaced: %w", n.vm.Name(), ErrRunning)
		}
		m.NVRAM().Set(content)
		n.Flush()
		return nil
	})
}

// SetCopy is Set for the content of a snapshot or of another VM, which begins a new generation.
func (n *NVRAM) SetCopy(content []byte) error {
	content, err := nvram.NewGeneration(content)
	if err != nil {
		return err
	}
	return n.Set(content)
}

// changed has the content stored soon. It does not wait.
func (n *NVRAM) changed() {
	if n.dirty.Swap(true) {
		return
	}
	time.AfterFunc(storeDelay+time.Duration(n.delay.Load()), func() {
		n.dirty.Store(false)
		_ = n.vm.guard(func() error { n.Flush(); return nil }) // it logs a panic
	})
}

// Flush stores the content now, if it has changed. A failure is a Problem, and it is tried again.
func (n *NVRAM) Flush() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.store == nil || n.vm.state().deleted {
		return
	}
	content, err := n.Get()
	switch {
	case err != nil || bytes.Equal(content, n.stored):
	case len(content) > maxNVRAM:
		err = fmt.Errorf("they take %d KiB, and at most %d are kept; delete some in the guest", len(content)>>10, maxNVRAM>>10)
	default:
		err = n.store(content)
	}
	if err == nil {
		n.stored = content
		n.delay.Store(int64(len(content)) * int64(time.Second) / storeRate)
		n.problem.Store(nil)
		return
	}
	problem := "has UEFI variables that are not stored: " + err.Error()
	if n.problem.Swap(&problem) == nil {
		n.vm.log.Logf(log.LevelWarn, "VM %s: %s", n.vm.Name(), problem)
	}
	if n.delay.Store(int64(retryDelay)); n.vm.manager.Open() == nil {
		n.changed()
	}
}

// Problem says why the content is not stored; empty if it is.
func (n *NVRAM) Problem() string {
	if p := n.problem.Load(); p != nil {
		return *p
	}
	return ""
}

// attachLocal has the config store keep the content of a VM of ringo.yaml.
func (n *NVRAM) attachLocal(stored []byte) {
	s, name := n.vm.manager.env.Config.Store(), n.vm.Name()
	n.Attach(stored, func(content []byte) error { return s.SetNVRAM(name, content) })
}
