package nucleus

import (
	"unsafe"

	"ringo/nucleus/reg"
)

// While one CPU changes QEMU's memory map, an MMIO access of another CPU can reach the wrong device.
// If that is an EOI, its CPU takes no more interrupts. So the other CPUs wait during such a change.

// remapping holds the arguments of remapOnCPU0, which takes none.
var remapping struct {
	cpus  rendezvous
	addr  uintptr // 0: the register is a port
	port  uint16
	value uint16
}

// remapOnCPU0 runs on every CPU at once.
func remapOnCPU0() {
	r := &remapping
	if !r.cpus.join() {
		return
	}
	if r.addr != 0 {
		reg.Store16(unsafe.Pointer(r.addr), r.value)
	} else {
		reg.Out16(r.port, r.value)
	}
	r.cpus.release()
}
