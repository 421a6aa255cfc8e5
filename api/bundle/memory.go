package bundle

import "cmp"

// Limits and defaults of dynamic memory.
const (
	MinReservation      = 32 << 20 // the least memory-min that is below memory
	MaxMemoryBuffer     = 1000     // percent
	DefaultMemoryBuffer = 20
	DefaultMemoryWeight = 100
)

// HotAddPolicy says who may hot-add memory to a VM.
type HotAddPolicy string

// Policies of hot-add.
const (
	HotAddAuto   HotAddPolicy = "auto"   // a user, or the node when the guest needs more
	HotAddManual HotAddPolicy = "manual" // only a user
)

// MinMemory is the RAM that the node never reclaims from the VM.
func (v *VM) MinMemory() uint64 { return cmp.Or(v.MemoryMin, v.Memory) }

// MaxMemory is the most RAM that the guest can have after hot-add.
func (v *VM) MaxMemory() uint64 { return cmp.Or(v.MemoryMax, v.Memory) }

// Dynamic reports whether the VM's share of the node's RAM can change while it runs.
func (v *VM) Dynamic() bool { return v.MinMemory() < v.MaxMemory() }

// checkMemory finds the memory keys of a VM that contradict each other.
func (v *VM) checkMemory(lines map[string]int, complain func(key string, err error, format string, args ...any)) {
	if v.Memory == 0 || lines["memory-min"] != 0 && v.MemoryMin == 0 || lines["memory-max"] != 0 && v.MemoryMax == 0 {
		return // reported already
	}
	memory, least, most := FormatSize(v.Memory), v.MinMemory(), v.MaxMemory()
	switch {
	case least > v.Memory:
		complain("memory-min", ErrValue, "found %s, expected at most memory, which is %s", FormatSize(least), memory)
	case least < v.Memory && least < MinReservation:
		complain("memory-min", ErrValue, "found %s, expected at least %s, or the same as memory", FormatSize(least), FormatSize(MinReservation))
	case most < v.Memory:
		complain("memory-max", ErrValue, "found %s, expected at least memory, which is %s", FormatSize(most), memory)
	case !v.Dynamic():
		for _, name := range []string{"memory-buffer", "memory-weight", "memory-group"} {
			if lines[name] != 0 {
				complain(name, ErrValue, "it is for dynamic memory, and this VM always has %s; add a smaller memory-min or a larger memory-max", memory)
			}
		}
	}
}

// LeastMemory returns the part of TotalMemory that a node reserves if it has
// swap for the rest.
func (v *VM) LeastMemory() uint64 { return v.TotalMemory() - v.Memory + v.MinMemory() }
