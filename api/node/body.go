package node

import (
	"slices"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/hv/cpuid"
	hw "ringo/machine"
	"ringo/memory/budget"
)

// body is a VM as one definition makes it. A changed definition makes another one,
// which takes the place of the old one while the VM is off.
type body struct {
	def      *bundle.VM
	machine  machine
	console  serialConsole
	overhead uint64          // the budget of its devices
	cpu      *cpuid.Baseline // what the guest sees of the processor; nil: the host's
	text     []byte          // the definition of a VM that is not one of ringo.yaml
}

// build makes a body; the VM goes on with the one that it has. The body keeps nothing of the
// other definitions in b: each change of the settings parses all of them anew.
func (v *VM) build(b *bundle.Bundle, definition *bundle.VM) (*body, error) {
	b, d := b.FilesOnly(), new(*definition)
	var cpu *cpuid.Baseline
	if v.guest != nil {
		cpu = v.guest.cpu
	}
	c := v.node.drives.config(b, d, cpu)
	c.Budget = budget.Fixed(overheadOf(d))
	if d.HasCards() {
		c.Cards = func() (*hw.Cards, error) { return v.cards(b, d) }
	}
	c.OnStop = func(_ *hv.VM, r hv.Reason) { v.ended(r) }
	h := v.node.host.HV
	h.Log = func(format string, args ...any) { v.logf(LevelInfo, format, args...) }
	m, err := hv.New(&h, c)
	if err != nil {
		return nil, d.Problem("", bundle.ErrValue, "%v", err)
	}
	return &body{def: d, machine: m, console: m.Console(), overhead: c.Budget.Limit(), cpu: c.CPU}, nil
}

// def is the definition that the VM has, and machine what it runs on.
func (v *VM) def() *bundle.VM  { return v.body.Load().def }
func (v *VM) machine() machine { return v.body.Load().machine }

// Next is the definition that counts when the VM is turned on the next time, or nil
// if that is the one it has.
func (v *VM) Next() *bundle.VM {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.next == nil {
		return nil
	}
	return v.next.def
}

// redefine gives the VM another body, now if it is off.
func (v *VM) redefine(next *body) {
	_ = v.operate(func() error {
		v.mu.Lock()
		v.next = next
		v.mu.Unlock()
		v.adopt()
		return nil
	})
}

// adopt lets a changed definition count if the VM is off and nothing is kept of its
// last run. The caller holds op.
func (v *VM) adopt() {
	if s := v.machine().State(); on(s) || s == hv.StateCrashed {
		return
	}
	v.mu.Lock()
	next := v.next
	v.next = nil
	v.mu.Unlock()
	if next == nil {
		return
	}
	v.release()
	last := v.body.Load()
	_ = last.machine.Close() // it is off, and hv has logged what it keeps
	v.node.drives.inherit(last.def, next.def)
	v.take(next)
	v.terminal.plug(next.console, next.def.Console.Scrollback)
	if last.machine.Held() > 0 {
		all := append(slices.Clone(v.replaced()), last.machine)
		v.earlier.Store(&all)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.disks = nil
}

// take gives the VM its next body, with the lease that the last one has.
func (v *VM) take(next *body) {
	v.term.Lock()
	defer v.term.Unlock()
	v.body.Store(next)
	if !v.lease.IsZero() {
		next.machine.Lease(v.lease)
	}
}

// replaced are the machines of earlier definitions that still hold memory.
func (v *VM) replaced() []machine {
	if all := v.earlier.Load(); all != nil {
		return *all
	}
	return nil
}

// heldMemory is what earlier runs keep, since they did not stop in time.
func (v *VM) heldMemory() uint64 {
	sum := v.machine().Held()
	for _, m := range v.replaced() {
		sum += m.Held()
	}
	return sum
}
