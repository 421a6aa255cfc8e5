package server

import "ringo/api/v1"

// amount is a value of a metric with the label kind.
type amount struct {
	kind  string
	bytes uint64
}

func amounts(d *v1.DynamicMemory) []amount {
	return []amount{
		{"size", d.Size}, {"demand", d.Demand}, {"target", d.Target}, {"active", d.Active},
		{"assigned", d.Assigned}, {"ballooned", d.Ballooned}, {"compressed", d.Compressed}, {"shared", d.Shared}, {"swapped", d.Swapped},
		{"stored", d.Stored}, {"reserved", d.Reserved}, {"swap-backing", d.SwapBacking}, {"unbacked", d.Unbacked},
	}
}

// overcommitMetrics adds what the node has for dynamic VMs, and their sum.
func overcommitMetrics(e *exposition, n *v1.Node) {
	e.metric("ringo_overcommit_bytes", "gauge", "Memory for dynamic VMs beyond their reservations. The kind is lent, wanted, swap or unbacked-limit.", "kind")
	if o := n.Memory.Overcommit; o != nil {
		for _, a := range []amount{{"lent", o.Lent}, {"wanted", o.Wanted}, {"swap", o.Swap}, {"unbacked-limit", o.UnbackedLimit}} {
			e.value(float64(a.bytes), a.kind)
		}
	}
	e.metric("ringo_dynamic_memory_bytes", "gauge", "Memory of all dynamic VMs together, by kind.", "kind")
	if d := n.Load.Dynamic; d != nil {
		for _, a := range amounts(d) {
			e.value(float64(a.bytes), a.kind)
		}
	}
}

// dynamicVMMetrics adds the dynamic VMs that are on.
func dynamicVMMetrics(e *exposition, all []v1.VM) {
	each := func(f func(vm string, d *v1.DynamicMemory)) {
		for i := range all {
			if d := all[i].Load.Dynamic; d != nil {
				f(all[i].Name, d)
			}
		}
	}
	e.metric("ringo_vm_dynamic_memory_bytes", "gauge", "Memory of a dynamic VM, by kind.", "vm", "kind")
	each(func(vm string, d *v1.DynamicMemory) {
		for _, a := range amounts(d) {
			e.value(float64(a.bytes), vm, a.kind)
		}
	})
	for _, m := range []struct {
		name, kind, help string
		value            func(*v1.DynamicMemory) float64
	}{
		{"ringo_vm_memory_evicted_bytes_total", "counter", "Memory of a VM that has left RAM.", func(d *v1.DynamicMemory) float64 { return float64(d.Evicted) }},
		{"ringo_vm_memory_refaulted_bytes_total", "counter", "Memory of a VM that was brought back into RAM.", func(d *v1.DynamicMemory) float64 { return float64(d.Refaulted) }},
		{"ringo_vm_memory_stall_seconds_total", "counter", "Time for which a VM's accesses have waited for memory.", func(d *v1.DynamicMemory) float64 { return d.Stalled }},
		{"ringo_vm_memory_waiting", "gauge", "1 if the VM has waited for memory for most of the last second.", func(d *v1.DynamicMemory) float64 { return oneIf(d.Waiting) }},
	} {
		e.metric(m.name, m.kind, m.help, "vm")
		each(func(vm string, d *v1.DynamicMemory) { e.value(m.value(d), vm) })
	}
}
