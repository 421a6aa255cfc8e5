package node

import (
	"errors"
	"strings"

	"ringo/hv"
	"ringo/node/admission"
)

// promise reserves the VM's memory unless it has it already, as a VM that is on or was
// kept after a crash. The caller holds op.
func (v *VM) promise() error {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.holds {
		return nil
	}
	d := v.def()
	if err := v.node.memory.Reserve(d.Memory, v.body.Load().overhead, v.heap); err != nil {
		return d.Problem("memory", ErrMemory, "VM %s %s", d.Name, whyRefused(err))
	}
	v.holds = true
	return nil
}

// whyRefused is what follows the name of a VM that admission control has refused.
func whyRefused(err error) string {
	if r, ok := errors.AsType[*admission.Refusal](err); ok {
		return r.Error()
	}
	return "cannot start: " + strings.TrimPrefix(err.Error(), ErrMemory.Error()+": ")
}

// settle gives a promise back after an operation that turned the VM off, or
// that failed to turn it on. What hv could not free is counted as held from
// then on. The caller holds op.
func (v *VM) settle() {
	if !on(v.machine().State()) {
		v.release()
	}
}

func (v *VM) release() {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.holds {
		v.holds = false
		v.node.memory.Release(v.def().Memory, v.body.Load().overhead, v.heap)
	}
}

// clear lets go of what a VM was left with after a crash, before a new start.
// If that stays held, the new start needs other memory. The caller holds op.
func (v *VM) clear() {
	if v.machine().State() != hv.StateCrashed {
		return
	}
	before := v.machine().Held()
	_ = v.machine().Stop() // it is off in any case, and hv has logged the rest
	if v.machine().Held() > before {
		v.release()
	}
}

// held is what all VMs keep though they are off.
func (n *Node) held() (sum uint64) {
	for _, v := range n.VMs() {
		sum += v.heldMemory()
	}
	return sum
}
