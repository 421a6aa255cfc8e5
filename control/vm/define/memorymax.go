package define

import (
	"slices"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/internal/release"
)

const (
	// The default memory-max is memoryMaxFactor times the VM's memory, capped by the node's memory.
	memoryMaxFactor = 4
	// minHotAddMemory is the smallest VM that gets hot-add by default. With hot-add, Linux reserves 64 MiB for
	// bounce buffers.
	minHotAddMemory = 1 << 30
)

func defaultMemoryMax(memory, nodeMemory uint64) uint64 {
	return max(min(memoryMaxFactor*memory, nodeMemory&^(bundle.MemoryStep-1), bundle.MaxMemory), memory)
}

// allowHotAdd returns the edits that enable manual memory hot-add for a new VM. The VM's memory stays fully
// reserved, and does not grow automatically. open reports whether the user has left a key unset.
func (s *Editor) allowHotAdd(d *bundle.VM, open func(key string) bool) []v1.Edit {
	most := defaultMemoryMax(d.Memory, s.VMs.MaxMemory())
	if !open("memory-max") || !open("memory-min") || !open("memory-hot-add") || s.Node.Level() < release.Level04 ||
		!d.HasChipset() || d.OS == bundle.OSWindows || len(d.PCI) > 0 || d.FaultTolerant || d.Memory < minHotAddMemory || most == d.Memory {
		return nil
	}
	return []v1.Edit{setKey("memory-max", bundle.FormatSize(most)), setKey("memory-hot-add", string(bundle.HotAddManual))}
}

// raiseMemoryMax returns an edit that raises memory-max if the user's edits set memory above it. This applies only
// to VMs with manual hot-add. last is the stored definition, and may be nil.
func raiseMemoryMax(last *bundle.VM, nodeMemory uint64, edits []v1.Edit) []v1.Edit {
	find := func(key string) int { return slices.IndexFunc(edits, func(e v1.Edit) bool { return e.Key == key }) }
	if last == nil || last.MemoryHotAdd != bundle.HotAddManual || last.MemoryMax == 0 || find("memory") < 0 || find("memory-max") >= 0 {
		return nil
	}
	size, err := bundle.ParseSize(edits[find("memory")].Value)
	if err != nil || size <= last.MemoryMax || size > bundle.MaxMemory || size%bundle.MemoryStep != 0 {
		return nil
	}
	return []v1.Edit{setKey("memory-max", bundle.FormatSize(defaultMemoryMax(size, nodeMemory)))}
}

// endHotAdd returns edits that turn default hot-add off if the user's edits add a PCI device or fault tolerance,
// which conflict with it. A memory-max other than the default may be the user's choice, and is left alone. last
// may be nil.
func endHotAdd(last *bundle.VM, nodeMemory uint64, edits []v1.Edit) []v1.Edit {
	excludes := func(e v1.Edit) bool {
		return e.Key == "pci" && e.Op == v1.EditAdd || e.Key == "fault-tolerant" && e.Value == "true"
	}
	chosen := func(e v1.Edit) bool { return e.Key == "memory-max" || e.Key == "memory-hot-add" }
	if last == nil || last.MemoryHotAdd != bundle.HotAddManual || !slices.ContainsFunc(edits, excludes) || slices.ContainsFunc(edits, chosen) {
		return nil
	}
	if last.MemoryMax != memoryMaxFactor*last.Memory && last.MemoryMax != defaultMemoryMax(last.Memory, nodeMemory) {
		return nil
	}
	return []v1.Edit{{Op: v1.EditRemove, Key: "memory-max"}, {Op: v1.EditRemove, Key: "memory-hot-add"}}
}
