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

// HostMemory returns the worst-case Go heap of a VM with the given numbers of disks and NICs,
// whatever its guest does: the limit for Config.Budget. It excludes the structures that grow with
// guest RAM (stage-2 tables and page records, at most 1/256 of it), which a node reserves for all
// VMs together, and the backends of disks and console.
func (c *Config) HostMemory(disks, nics int) uint64 {
	fixed, shared := c.hostMemory(disks, nics)
	return fixed + shared
}

// SCSIMemory returns what SCSI controllers add to HostMemory, in which each counts as one disk.
func (c *Config) SCSIMemory(controllers int) uint64 {
	return uint64(controllers) * c.shape(0, 0).SCSIMemory()
}

// hostMemory returns the VM's host memory in two parts. fixed is charged for as long as the VM is on, and shared is
// left for its devices to borrow.
func (c *Config) hostMemory(disks, nics int) (fixed, shared uint64) {
	fixed, shared = c.shape(disks, nics).HostMemory()
	hotAdd := (max(c.MemoryMax, c.Memory) - c.Memory) / uint64(memory.Page2M) * chunkBytes
	return fixed + boardBytes + uint64(c.possibleVCPUs())*cpuBytes + hotAdd, shared
}

// DeviceMemory returns the guest memory that the VM's devices take in addition to Memory.
func (c *Config) DeviceMemory() uint64 { return c.shape(0, 0).DeviceMemory() }

func (c *Config) shape(disks, nics int) machine.Shape {
	version, _ := c.version() // New refuses an unknown version, so such a VM takes nothing
	return machine.Shape{
		Version: version, Options: c.Options, VCPUs: int(c.possibleVCPUs()), Disks: disks, NICs: nics, HotAdd: c.hotAdd() != 0,
	}
}

// addBudget charges the fixed part for the board's disks and NICs.
func (b builder) addBudget() {
	cfg := &b.vm.cfg
	if cfg.Budget == nil {
		return
	}
	b.budget = budget.From(cfg.Budget)
	b.budget.Force(b.fixedMemory())
}

// fixedMemory returns the fixed part for the board's current disks and NICs.
func (b *board) fixedMemory() uint64 {
	var disks, nics, controllers int
	if b.backends != nil {
		var onSCSI int
		controllers, onSCSI = b.backends.SCSIControllers()
		disks, nics = len(b.backends.Disks)-onSCSI+controllers+len(b.backends.CDROMs), len(b.backends.NICs)
	}
	fixed, _ := b.vm.cfg.hostMemory(disks, nics)
	fixed += b.vm.cfg.SCSIMemory(controllers)
	if b.backends != nil && b.backends.USB != nil {
		fixed += machine.AssignedUSBMemory
	}
	return fixed
}

// repay releases all charges of the board, which must be idle.
func (b *board) repay() { b.budget.Give(b.budget.Used()) }
