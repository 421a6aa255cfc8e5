package vm

import (
	"fmt"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node/overcommit"
)

func specOf(d *bundle.VM) overcommit.Spec {
	return overcommit.Spec{
		Name: d.Name, Size: d.Memory, Min: d.MinMemory(), Max: d.MaxMemory(), Device: d.TotalMemory() - d.Memory,
		Buffer: uint64(d.MemoryBuffer), Weight: uint64(d.MemoryWeight), Group: d.MemoryGroup,
	}
}

// openPager is hv.Config.Pager: it admits one run of a dynamic VM. The caller holds op.
func (v *VM) openPager() (hv.Pager, error) {
	i, manager := v.instances.current.Load(), v.manager.env.Overcommit
	g, err := manager.Admit(specOf(i.def), i.machine)
	if err != nil {
		return nil, refusal(i.def, err)
	}
	if err := manager.AwaitReservations(); err != nil {
		g.Close()
		return nil, refusal(i.def, err)
	}
	v.pager.Store(g)
	return g, nil
}

// DynamicMemory is false unless the VM is dynamic and has memory.
func (v *VM) DynamicMemory() (s overcommit.Status, ok bool) {
	if g := v.pager.Load(); g != nil {
		s = g.Status()
	}
	return s, s.Size != 0
}

// updateMemory gives a running dynamic VM the minimum, buffer and weight of d. The caller holds op.
func (v *VM) updateMemory(d *bundle.VM) error {
	if s, g := specOf(d), v.pager.Load(); g != nil {
		return refusal(d, g.Update(s.Min, s.Buffer, s.Weight))
	}
	return nil
}

// ResizeMemory asks the guest to have so much RAM, between memory and memory-max. The balancer adds
// more when the guest needs it, and never takes any away.
func (v *VM) ResizeMemory(size uint64) error {
	return v.request("resize", func() error {
		d := v.Definition()
		switch {
		case d.MaxMemory() == d.Memory:
			return d.Problem("memory-max", bundle.ErrValue, "VM %s gets no memory while it runs; give it a memory-max, and restart it", d.Name)
		case size < d.Memory || size > d.MaxMemory() || size%bundle.MemoryStep != 0:
			return fmt.Errorf("%w: size: found %s, expected a multiple of 2M from %s to %s, the memory and memory-max of VM %s",
				bundle.ErrValue, bundle.FormatSize(size), bundle.FormatSize(d.Memory), bundle.FormatSize(d.MaxMemory()), d.Name)
		}
		var set bool
		var err error
		if _, on := v.DynamicMemory(); on {
			set, err = v.pager.Load().Resize(size)
		}
		if err == nil && !set {
			return fmt.Errorf("VM %s: cannot resize its memory: %w: it must run, and not be migrating", d.Name, hv.ErrState)
		}
		return refusal(d, err)
	})
}

// Waiting says what a VM that is on waits for, a disk or memory; empty if nothing.
func (v *VM) Waiting() string {
	if why := v.backends.Waiting(); why != "" {
		return why
	}
	if s, _ := v.DynamicMemory(); s.Waiting {
		return "waiting for memory"
	}
	return ""
}
