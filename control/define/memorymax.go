package define

import (
	"slices"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/internal/release"
)

const (
	// memoryMaxFactor times a VM's memory is the default of memory-max, on a node that has so much.
	memoryMaxFactor = 4
	// minHotAddMemory is the least memory for that default. With hot-add Linux sets 64 MiB aside for bounce buffers.
	minHotAddMemory = 1 << 30
)

func defaultMemoryMax(memory, nodeMemory uint64) uint64 {
	return max(min(memoryMaxFactor*memory, nodeMemory&^(bundle.MemoryStep-1), bundle.MaxMemory), memory)
}

// allowHotAdd returns the edits that let a new VM get more memory while it runs. Its memory stays reserved, and does
// not grow by itself. open reports whether the user has left a key out.
func (s *Editor) allowHotAdd(d *bundle.VM, open func(key string) bool) []v1.Edit {
	most := defaultMemoryMax(d.Memory, s.memoryForVMs(d.Name))
	if !open("memory-max") || !open("memory-min") || !open("memory-hot-add") || s.Node.Level() < release.Level04 ||
		!d.HasChipset() || d.OS == bundle.OSWindows || len(d.PCI) > 0 || d.FaultTolerant || d.Memory < minHotAddMemory || most == d.Memory {
		return nil
	}
	return []v1.Edit{setKey("memory-max", bundle.FormatSize(most)), setKey("memory-hot-add", string(bundle.HotAddManual))}
}

// raiseMemoryMax returns the edit that keeps such a limit from refusing more memory. last may be nil.
func (s *Editor) raiseMemoryMax(name string, last *bundle.VM, edits []v1.Edit) []v1.Edit {
	find := func(key string) int { return slices.IndexFunc(edits, func(e v1.Edit) bool { return e.Key == key }) }
	if last == nil || last.MemoryHotAdd != bundle.HotAddManual || last.MemoryMax == 0 || find("memory") < 0 || find("memory-max") >= 0 {
		return nil
	}
	size, err := bundle.ParseSize(edits[find("memory")].Value)
	if err != nil || size <= last.MemoryMax || size > bundle.MaxMemory || size%bundle.MemoryStep != 0 {
		return nil
	}
	return []v1.Edit{setKey("memory-max", bundle.FormatSize(defaultMemoryMax(size, s.memoryForVMs(name))))}
}

// endHotAdd returns the edits that keep the default limit from refusing a PCI device or fault tolerance. Any other
// limit may be the user's choice, and stays. last may be nil.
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
