package vm

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/internal/cpuclaim"
	"ringo/node/admission"
	"ringo/node/overcommit"
)

// Memory is a VM's share of the node's RAM: its reservation, and its pager if it is dynamic.
type Memory struct {
	vm    *VM
	pager atomic.Pointer[overcommit.Guest] // of its last dynamic run, or nil

	mu       sync.Mutex // guards reserved
	reserved bool       // admission control has its memory, and its claim on CPUs
}

// reserve admits the VM, unless it still has its reservation because it is on or was kept after a
// crash. The caller holds op.
func (mem *Memory) reserve() error {
	v := mem.vm
	i, env := v.instances.current.Load(), &v.manager.env
	mem.mu.Lock()
	var err error
	had := mem.reserved
	if !had {
		err = mem.admit(i)
		mem.reserved = err == nil
	}
	mem.mu.Unlock()
	if err == nil && !had && !i.def.Dynamic() {
		if err = refusal(i.def, env.Overcommit.AwaitReservations()); err != nil {
			mem.releaseIfOff()
		}
	}
	return err
}

// admit takes both the CPUs and the memory of an instance, or neither.
func (mem *Memory) admit(i *instance) error {
	v, m := mem.vm, mem.vm.manager
	if err := m.cpus.claim(v, i.def); err != nil {
		return err
	}
	err := m.env.Memory.Reserve(fixedMemory(i.def), i.overhead, v.heap)
	if err != nil {
		m.cpus.set(v, cpuclaim.Claim{})
	}
	return refusal(i.def, err)
}

// fixedMemory returns the RAM that reserve takes. A dynamic VM's RAM is charged to its pager instead.
func fixedMemory(d *bundle.VM) uint64 {
	if d.Dynamic() {
		return 0
	}
	return d.TotalMemory()
}

// refusal names the definition's memory key in an error of admission control, which may be nil.
func refusal(d *bundle.VM, err error) error {
	if err == nil {
		return nil
	}
	kind := admission.ErrNoMemory
	if errors.Is(err, admission.ErrTooLarge) {
		kind = admission.ErrTooLarge
	}
	return d.Problem("memory", kind, "VM %s %s", d.Name, whyRefused(err))
}

// whyRefused formats a refusal of admission control, to follow the VM's name.
func whyRefused(err error) string {
	if errors.As(err, new(*admission.Refusal)) || errors.As(err, new(*overcommit.Refusal)) {
		return err.Error()
	}
	if reason, ok := errors.AsType[admission.Lack](err); ok {
		return "cannot start: " + string(reason)
	}
	return "cannot start: " + err.Error()
}

// releaseIfOff ends the reservation after an operation that has stopped the VM or failed to start
// it. Memory that hv could not free counts as held from then on. The caller holds op.
func (mem *Memory) releaseIfOff() {
	v := mem.vm
	if IsOn(v.machine().State()) {
		return
	}
	mem.mu.Lock()
	defer mem.mu.Unlock()
	i := v.instances.current.Load()
	if mem.reserved {
		mem.reserved = false
		v.manager.cpus.set(v, cpuclaim.Claim{})
		v.manager.env.Memory.Release(fixedMemory(i.def), i.overhead, v.heap)
	}
}

// discardCrash frees the preserved state of a crashed VM before a new start. The start inherits the
// reservation, unless the old memory stays held. The caller holds op.
func (mem *Memory) discardCrash() {
	m := mem.vm.machine()
	if m.State() != hv.StateCrashed {
		return
	}
	before := m.Held()
	_ = m.Stop() // it is off in any case, and hv has logged the rest
	if m.Held() > before {
		mem.releaseIfOff()
	}
}

// Fits returns why admission control would refuse a VM now.
func (m *Manager) Fits(d *bundle.VM) error {
	var err error
	if d.Dynamic() {
		err = m.env.Overcommit.Fits(specOf(d), overheadOf(d))
	} else {
		err = m.env.Memory.Fits(d.TotalMemory(), overheadOf(d))
	}
	if err != nil {
		return fmt.Errorf("%w: it %s", admission.ErrNoMemory, whyRefused(err))
	}
	return m.keepsCPUs(d, m.ClaimedCPUs())
}

// Held returns the memory of all VMs that did not stop in time.
func (m *Manager) Held() (sum uint64) {
	if !m.anyHeld.Load() {
		return 0
	}
	for _, v := range m.List() {
		sum += v.instances.held()
	}
	return sum
}
