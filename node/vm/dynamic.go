package vm

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/hv"
	"ringo/node/overcommit"
)

func specOf(d *bundle.VM) overcommit.Spec {
	return overcommit.Spec{
		Name: d.Name, Size: d.Memory, Min: d.MinMemory(), Max: d.MaxMemory(), Device: d.TotalMemory() - d.Memory,
		Buffer: uint64(d.MemoryBuffer), Weight: uint64(d.MemoryWeight), Group: d.MemoryGroup, Manual: d.MemoryHotAdd == bundle.HotAddManual,
	}
}

// openPager admits one run of a dynamic VM, and returns its pager. The caller holds op.
func (mem *Memory) openPager() (hv.Pager, error) {
	i, manager := mem.vm.instances.current.Load(), mem.vm.manager.env.Overcommit
	g, err := manager.Admit(specOf(i.def), i.machine)
	if err != nil {
		return nil, refusal(i.def, err)
	}
	if err := manager.AwaitReservations(); err != nil {
		g.Close()
		return nil, refusal(i.def, err)
	}
	mem.pager.Store(g)
	return g, nil
}

// Dynamic returns the state of the VM's dynamic memory; false unless the VM is dynamic and powered on.
func (mem *Memory) Dynamic() (s overcommit.Status, ok bool) {
	if g := mem.pager.Load(); g != nil {
		s = g.Status()
	}
	return s, s.Size != 0
}

// update applies the minimum, buffer and weight of d to a running dynamic VM. The caller holds op.
func (mem *Memory) update(d *bundle.VM) error {
	if s, g := specOf(d), mem.pager.Load(); g != nil {
		return refusal(d, g.Update(s.Min, s.Buffer, s.Weight))
	}
	return nil
}

// hotAdded returns the memory size of the VM's latest definition if hot-add can provide it, and else the size at boot.
// The definition in effect keeps the size at boot, since the guest's address map depends on it.
func (mem *Memory) hotAdded() uint64 {
	d, size := mem.vm.Definition(), mem.vm.Latest().Memory
	if size < d.Memory || size > d.MaxMemory() {
		return d.Memory
	}
	return size
}

// applySize asks a running guest to grow or shrink to the memory size of its latest definition. The caller holds op.
func (mem *Memory) applySize() {
	// A size above the limit takes effect at the next start. Until then the guest keeps its memory.
	if _, on := mem.Dynamic(); on && mem.vm.Latest().Memory <= mem.vm.Definition().MaxMemory() {
		mem.pager.Load().Define(mem.hotAdded())
	}
}

// ErrNotPlugged means that the guest has not yet accepted the memory that hot-add offers.
var ErrNotPlugged = errcode.Conflict.New("the guest has not taken it yet; it needs a driver for virtio-mem, and the node the memory", "")

// Added reports whether hot-add has given the guest the memory size of its latest definition. It returns ErrNotPlugged
// while the guest has not accepted the request.
func (mem *Memory) Added() (bool, error) {
	switch size := mem.hotAdded(); {
	case size == mem.vm.Definition().Memory:
		return false, nil
	case mem.vm.machine().Memory().Size < size:
		return false, ErrNotPlugged
	}
	return true, nil
}

// Resize sets the guest's RAM target, between memory and memory-max. The balancer adds more when the
// guest needs it, and never removes any.
func (mem *Memory) Resize(size uint64) error {
	return mem.vm.request("resize", func() error {
		d := mem.vm.Definition()
		switch {
		case d.MaxMemory() == d.Memory:
			return d.Problem("memory-max", bundle.ErrValue, "VM %s gets no memory while it runs; give it a memory-max, and restart it", d.Name)
		case size < d.Memory || size > d.MaxMemory() || size%bundle.MemoryStep != 0:
			return fmt.Errorf("%w: size: found %s, expected a multiple of 2M from %s to %s, the memory and memory-max of VM %s",
				bundle.ErrValue, bundle.FormatSize(size), bundle.FormatSize(d.Memory), bundle.FormatSize(d.MaxMemory()), d.Name)
		}
		var set bool
		var err error
		if _, on := mem.Dynamic(); on {
			set, err = mem.pager.Load().Resize(size)
		}
		if err == nil && !set {
			return fmt.Errorf("VM %s: cannot resize its memory: %w: it must run, and not be migrating", d.Name, hv.ErrState)
		}
		return refusal(d, err)
	})
}

// Waiting describes the disk or the memory that a powered-on VM waits for; empty if it does not wait.
func (v *VM) Waiting() string {
	if why := v.backends.Waiting(); why != "" {
		return why
	}
	if s, _ := v.memory.Dynamic(); s.Waiting {
		return "waiting for memory"
	}
	return ""
}
