package vm

import (
	"errors"
	"fmt"
	"strings"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node/admission"
)

// reserve admits the VM, unless it has its reservation: it is on, or was kept after a crash.
// The caller holds op.
func (v *VM) reserve() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.reserved {
		return nil
	}
	i := v.instances.current.Load()
	if err := v.manager.env.Memory.Reserve(i.def.TotalMemory(), i.overhead, v.heap); err != nil {
		return i.def.Problem("memory", admission.ErrNoMemory, "VM %s %s", i.def.Name, whyRefused(err))
	}
	v.reserved = true
	return nil
}

// whyRefused is what follows the name of a VM that admission control has refused.
func whyRefused(err error) string {
	if r, ok := errors.AsType[*admission.Refusal](err); ok {
		return r.Error()
	}
	return "cannot start: " + strings.TrimPrefix(err.Error(), admission.ErrNoMemory.Error()+": ")
}

// releaseIfOff ends the reservation after an operation that has stopped the VM or failed to start
// it. What hv could not free counts as held from then on. The caller holds op.
func (v *VM) releaseIfOff() {
	if IsOn(v.machine().State()) {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if i := v.instances.current.Load(); v.reserved {
		v.reserved = false
		v.manager.env.Memory.Release(i.def.TotalMemory(), i.overhead, v.heap)
	}
}

// discardCrash frees what was kept of a crashed VM, before a new start. The start inherits the
// reservation, unless the old memory stays held. The caller holds op.
func (v *VM) discardCrash() {
	m := v.machine()
	if m.State() != hv.StateCrashed {
		return
	}
	before := m.Held()
	_ = m.Stop() // it is off in any case, and hv has logged the rest
	if m.Held() > before {
		v.releaseIfOff()
	}
}

// Fits says why admission control would refuse a VM now.
func (m *Manager) Fits(d *bundle.VM) error {
	if err := m.env.Memory.Fits(d.TotalMemory(), overheadOf(d)); err != nil {
		return fmt.Errorf("%w: it %s", admission.ErrNoMemory, whyRefused(err))
	}
	return nil
}

// Held is the memory of all VMs that did not stop in time.
func (m *Manager) Held() (sum uint64) {
	for _, v := range m.List() {
		sum += v.instances.held()
	}
	return sum
}

// Allocatable is the RAM for HA VMs that is left after reserving for all local VMs, stopped ones
// included.
func (h *HA) Allocatable() uint64 {
	const step = 2 << 20
	left := h.manager.env.Memory.Usage().Free
	for _, v := range h.manager.List() {
		v.mu.Lock()
		reserved := v.reserved
		v.mu.Unlock()
		switch {
		case v.IsHA() && reserved:
			left += v.Definition().TotalMemory()
		case !v.IsHA() && !reserved:
			left -= min(left, v.Definition().TotalMemory())
		}
	}
	return left &^ (step - 1)
}
