package hv

import (
	"ringo/machine"
	"ringo/memory"
	"ringo/memory/budget"
)

// Heap that a VM takes besides its devices, in bytes and rounded up.
const (
	boardBytes = 64 << 10
	cpuBytes   = 64 << 10 // with the stack of its goroutine
	chunkBytes = 128      // for each 2 MiB that can be hot-added: its record, and its bits in a dirty log
)

// HostMemory is the Go heap that a VM of this definition with that many disks and NICs needs
// at worst, whatever its guest does: the limit for Config.Budget. It leaves out what grows with
// guest RAM (stage-2 tables and page records, at most 1/256 of it), which a node sets aside
// for all VMs together, and what is behind the disks and the console.
func (c *Config) HostMemory(disks, nics int) uint64 {
	fixed, shared := c.hostMemory(disks, nics)
	return fixed + shared
}

// hostMemory is HostMemory in two parts: fixed is charged for as long as the VM is on, and
// shared is left for its devices to borrow.
func (c *Config) hostMemory(disks, nics int) (fixed, shared uint64) {
	fixed, shared = c.shape(disks, nics).HostMemory()
	hotAdd := (max(c.MemoryMax, c.Memory) - c.Memory) / uint64(memory.Page2M) * chunkBytes
	return fixed + boardBytes + uint64(c.possibleVCPUs())*cpuBytes + hotAdd, shared
}

// DeviceMemory is the guest memory that a VM of this definition takes besides Memory.
func (c *Config) DeviceMemory() uint64 { return c.shape(0, 0).DeviceMemory() }

func (c *Config) shape(disks, nics int) machine.Shape {
	version, _ := c.version() // New refuses an unknown version, so such a VM takes nothing
	return machine.Shape{
		Version: version, Options: c.Options, VCPUs: int(c.possibleVCPUs()), Disks: disks, NICs: nics, HotAdd: c.hotAdd() != 0,
	}
}

// addBudget charges the fixed part, for the devices that the board has.
func (b builder) addBudget() {
	cfg := &b.vm.cfg
	if cfg.Budget == nil {
		return
	}
	b.budget = budget.From(cfg.Budget)
	b.budget.Force(b.fixedMemory())
}

// fixedMemory is the fixed part for the devices that the board has now.
func (b *board) fixedMemory() uint64 {
	var disks, nics int
	if b.backends != nil {
		disks, nics = len(b.backends.Disks)+len(b.backends.CDROMs), len(b.backends.NICs)
	}
	fixed, _ := b.vm.cfg.hostMemory(disks, nics)
	return fixed
}

// repay gives back all that the board is charged for. Nothing acts for it any more.
func (b *board) repay() { b.budget.Give(b.budget.Used()) }
