package vm

import (
	"cmp"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/internal/cpuclaim"
	"ringo/internal/locked"
	"ringo/memory/backing"
)

func needOf(d *bundle.VM) backing.Need {
	return backing.Need{Size: d.Memory, Min: d.MinMemory(), Device: d.TotalMemory() - d.Memory}
}

// grantOf returns how a VM's memory would be backed on a node with the given free capacity.
func grantOf(d *bundle.VM, free backing.Amounts) backing.Amounts {
	if !d.Dynamic() {
		return backing.Amounts{RAM: d.TotalMemory()}
	}
	return backing.Back(needOf(d), free)
}

// Allocatable returns the RAM part of Capacity.
func (h *HA) Allocatable() uint64 { return h.Capacity().RAM }

// Capacity returns the memory left for HA VMs after backing all local VMs, stopped ones included. A template
// never runs, and takes none.
//
// The cluster's leader does not know the grants on a node. It recomputes the grants of the node's HA VMs from their
// definitions, in the order of their names. The RAM is adjusted so that this computation leaves the amount that is
// really free.
func (h *HA) Capacity() backing.Amounts { return h.capacity(nil) }

// capacity computes the Capacity as if one stopped local VM did not exist. without may be nil.
func (h *HA) capacity(without *VM) backing.Amounts {
	const step = 2 << 20
	s := h.manager.env.Overcommit.Status()
	free := backing.Amounts{RAM: s.Pool, Swap: s.SwapSize, Unbacked: s.UnbackedLimit}.Minus(backing.Amounts{Swap: s.VMs.Swap, Unbacked: s.VMs.Unbacked})
	var placed []*bundle.VM
	var held, stopped backing.Amounts
	for _, v := range h.manager.withStandbys() {
		reserved := locked.Get(&v.memory.mu, func() bool { return v.memory.reserved })
		d := v.Definition()
		switch {
		case v.IsHA() && reserved:
			m, _ := v.memory.Dynamic()
			held = held.Plus(backing.Amounts{Swap: min(m.Swap, d.Memory), Unbacked: min(m.Unbacked, d.Memory-d.MinMemory())}) // not what is hot-added
			placed = append(placed, d)
		case !v.IsHA() && !reserved && v != without && !d.Template:
			stopped = stopped.Plus(grantOf(d, free.Minus(stopped)))
		}
	}
	slices.SortFunc(placed, func(a, b *bundle.VM) int { return cmp.Compare(a.Name, b.Name) })
	all := free.Plus(held).Minus(stopped)
	var used backing.Amounts
	for _, d := range placed {
		used = used.Plus(grantOf(d, all.Minus(used)))
	}
	all.RAM = (free.RAM + used.RAM - min(free.RAM+used.RAM, stopped.RAM)) &^ (step - 1)
	return all
}

// LocalCPUs returns the sum of the claims that the cluster's state does not show: those of the VMs without HA.
func (h *HA) LocalCPUs() cpuclaim.Claim {
	return h.manager.cpus.sum(func(v *VM) bool { return !v.IsHA() })
}

// admitLocal refuses to start a local VM that would use capacity reserved for failover.
func (h *HA) admitLocal(v *VM) error {
	c := h.member()
	if c == nil || v.IsHA() || IsOn(v.machine().State()) {
		return nil
	}
	return c.AdmitLocal(v.Name(), h.Capacity(), h.capacity(v), h.LocalCPUs(), CPUClaimOf(v.Latest()))
}

// checkRoomForReboot refuses a reboot after which the VM would stay off, because its pending changes need CPUs or RAM
// that the node lacks. An HA VM is not refused, since the cluster starts it on another node then.
func (v *VM) checkRoomForReboot() error {
	if v.IsHA() {
		return nil
	}
	next, m := v.Latest(), v.manager
	err := m.cpus.fits(v, next)
	if has, needs := fixedMemory(v.Definition()), fixedMemory(next); err == nil && needs > has {
		err = refusal(next, m.env.Memory.Fits(needs-has, 0))
	}
	if err != nil {
		return fmt.Errorf("VM %s was not rebooted, since it could not start with its pending changes: %w", v.Name(), err)
	}
	return nil
}
