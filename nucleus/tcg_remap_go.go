package nucleus

import (
	"sync"
	"unsafe"
)

// RemapIsRacy reports whether a write that maps or unmaps a device must use RemapByMMIO or RemapByPort
// (tcg_remap.go). A QEMU that counts instructions runs one CPU at a time.
func RemapIsRacy() bool { return slowdown != 0 && CPUs() > 1 }

// RemapByMMIO writes a register of MapMMIO while no other CPU accesses a device.
func RemapByMMIO(p unsafe.Pointer, v uint16) { remap(uintptr(p), 0, v) }

// RemapByPort does what RemapByMMIO does, by a write to an I/O port.
func RemapByPort(port, v uint16) { remap(0, port, v) }

var remapMutex sync.Mutex

func remap(addr uintptr, port, v uint16) {
	remapMutex.Lock()
	defer remapMutex.Unlock()
	remapping.cpus.reset()
	remapping.addr, remapping.port, remapping.value = addr, port, v
	OnEachCPU(remapOnCPU0)
}
