package facts

import (
	"fmt"

	"ringo/api/v1"
)

// DynamicMemory describes the memory of a dynamic VM, or the sum over a node's
// dynamic VMs. d may be nil.
func (w Writer) DynamicMemory(d *v1.DynamicMemory) {
	if d == nil {
		return
	}
	w.row("guest memory", w.Size(d.Size))
	w.row("  assigned", fmt.Sprintf("%s, %s of it active", w.Size(d.Assigned), w.Size(min(d.Active, d.Assigned))))
	w.row("  ballooned", w.Size(d.Ballooned))
	w.row("  compressed", fmt.Sprintf("%s, in %s of RAM", w.Size(d.Compressed), w.Size(d.Stored)))
	w.row("  shared", w.Size(d.Shared))
	w.row("  swapped", w.Size(d.Swapped))
	w.row("demand", w.Size(d.Demand))
	w.row("target", w.Size(d.Target))
	w.row("backing", fmt.Sprintf("%s reserved, %s of swap, %s unbacked", w.Size(d.Reserved), w.Size(d.SwapBacking), w.Size(d.Unbacked)))
	w.row("paging", fmt.Sprintf("%s evicted, %s fetched back, stalled for %.1fs", w.Size(d.Evicted), w.Size(d.Refaulted), d.Stalled))
}

// Overcommit describes what a node has for dynamic VMs, if anything, and their sum, which may be nil.
func (w Writer) Overcommit(m v1.Memory, vms *v1.DynamicMemory) {
	o := m.Overcommit
	if o == nil {
		return
	}
	var sum v1.DynamicMemory
	if vms != nil {
		sum = *vms
		w.row("dynamic VMs", fmt.Sprintf("have %s of the %s free, and want %s", w.Size(o.Lent), w.Size(m.Free), w.Size(o.Wanted)))
	}
	w.DynamicMemory(vms)
	if o.Swap > 0 {
		w.row("swap", w.space(o.Swap, o.Swap-min(o.Swap, sum.SwapBacking)))
	}
	if o.UnbackedLimit > 0 {
		w.row("memory-unbacked", w.space(o.UnbackedLimit, o.UnbackedLimit-min(o.UnbackedLimit, sum.Unbacked)))
	}
}

// MemoryColumns are the heads of MemoryCells.
func MemoryColumns() []string {
	return []string{"ASSIGNED", "DEMAND", "BALLOONED", "COMPRESSED", "SHARED", "SWAPPED"}
}

// MemoryCells describes dynamic memory in a row of a table. They are dashes if d is nil.
func MemoryCells(d *v1.DynamicMemory, size func(uint64) string) []string {
	if d == nil {
		return []string{"-", "-", "-", "-", "-", "-"}
	}
	return []string{size(d.Assigned), size(d.Demand), size(d.Ballooned), size(d.Compressed), size(d.Shared), size(d.Swapped)}
}
