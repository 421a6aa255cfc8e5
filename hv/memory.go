package hv

import (
	"time"

	"ringo/devices/virtio/balloon"
	"ringo/memory"
)

// statsInterval is how often the guest of a dynamic VM is asked for its memory statistics.
const statsInterval = time.Second

// MemoryStatus describes the memory of a powered-on VM.
type MemoryStatus struct {
	memory.Usage
	Size    uint64 // of its RAM, including hot-added memory
	Balloon balloon.Status
	// Requested is the hot-add target, and CanHotAdd is true if the guest has a driver for hot-add. A
	// reset unplugs all hot-added memory, and Requested is Config.Memory again.
	Requested uint64
	CanHotAdd bool
}

// MemoryTargets are the sizes requested of a guest, in bytes.
type MemoryTargets struct {
	Balloon uint64
	// Size is the RAM including hot-added memory, from Config.Memory to Config.MemoryMax. 0 leaves it
	// unchanged.
	Size uint64
}

// Memory returns the status of the VM's memory; the zero value while the VM is off.
func (vm *VM) Memory() MemoryStatus {
	vm.mu.Lock()
	defer vm.mu.Unlock()
	b := vm.board
	if b == nil {
		return MemoryStatus{}
	}
	s := MemoryStatus{Usage: b.space.Usage(), Requested: vm.cfg.Memory}
	s.Size = vm.cfg.Memory + s.Plugged
	if d := b.machine.Balloon(); d != nil {
		s.Balloon = d.Status()
	}
	if d := b.machine.Mem(); d != nil {
		s.Requested, s.CanHotAdd = vm.cfg.Memory+d.Requested(), d.Running()
	}
	return s
}

// SetMemoryTargets sets the targets without blocking. It does nothing, and returns false, unless the
// VM runs and neither an operation nor a live migration is in progress.
func (vm *VM) SetMemoryTargets(t MemoryTargets) (set bool) {
	if !vm.ctl.tryLock("resize") {
		return false
	}
	defer vm.ctl.unlock()
	_ = vm.guard("resize", func() error {
		if vm.in("resize", StateRunning) != nil || vm.board.migration.Load().isActive() {
			return nil
		}
		if d := vm.board.machine.Balloon(); d != nil {
			d.SetTarget(t.Balloon)
		}
		if d := vm.board.machine.Mem(); d != nil && t.Size != 0 {
			d.Request(max(t.Size, vm.cfg.Memory) - vm.cfg.Memory)
		}
		set = true
		return nil
	})
	return set
}

// watchMemory enables the memory statistics of a dynamic VM's guest.
func (b builder) watchMemory() {
	if d := b.machine.Balloon(); d != nil && b.pager != nil {
		d.Every(statsInterval)
	}
}

// emptyBalloon deflates the balloon of a reserved VM whose state was saved while it was dynamic. No
// pager would do that.
func (b *board) emptyBalloon() {
	if d := b.machine.Balloon(); d != nil && b.pager == nil {
		d.SetTarget(0)
	}
}
