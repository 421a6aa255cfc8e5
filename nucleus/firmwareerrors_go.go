package nucleus

import (
	"encoding/binary"
	"errors"
	"fmt"
	"syscall"
	"time"
	"unsafe"

	"ringo/x86/cper"
)

// OpenFirmwareErrors finds the firmware's sources of hardware errors. It gives those from before the
// start, which may be why there was one, and how often to look for new ones with TakeFirmwareErrors; 0
// is never. It is for one call.
func OpenFirmwareErrors() (old []cper.Error, every time.Duration, err error) {
	const length, address, size = 36, 40, 48 // ACPI 6.5, table "Boot Error Record Table (BERT)"
	if t := ACPITable("BERT"); len(t) >= size {
		var region []byte
		region, err = firmwareMemory(binary.LittleEndian.Uint64(t[address:]), binary.LittleEndian.Uint32(t[length:]))
		old = takeBlocks(region)
	}
	sources, wrong := hestSources(ACPITable("HEST"))
	err = errors.Join(err, wrong)
	for _, h := range sources {
		if h[0] == hestCorrected {
			h.leaveBanks()
			continue
		}
		n := nSources.Load()
		if n == maxSources {
			return old, every, errors.Join(err, fmt.Errorf("the firmware has more than %d sources", n))
		}
		s, wrong := h.open()
		if wrong != nil {
			err = errors.Join(err, fmt.Errorf("source %d: %w", binary.LittleEndian.Uint16(h[2:]), wrong))
			continue
		}
		if all := takeBlocks(s.block); len(all) > 0 {
			old = append(old, all...)
			s.done()
		}
		errorSources[n] = s
		nSources.Store(n + 1)
		if every == 0 || h.every() < every {
			every = h.every()
		}
	}
	return old, every, err
}

// TakeFirmwareErrors returns the errors that the firmware has reported since the last call. It is called by the
// goroutine that calls TakeErrors.
func TakeFirmwareErrors() []HardwareError {
	for i := range errorSources[:nSources.Load()] {
		if _, size := cper.Open(errorSources[i].block); size != 0 && !errorSources[i].nmi {
			OnCPU(PollSources, 0)
			break
		}
	}
	return newErrors()
}

// takeBlocks reads consecutive blocks, and returns them to the firmware.
func takeBlocks(region []byte) (all []cper.Error) {
	for {
		b, size := cper.Open(region)
		if size == 0 {
			return all
		}
		for e := (cper.Error{}); b.Next(&e); {
			all = append(all, e)
		}
		cper.Done(region)
		region = region[size:]
	}
}

// firmwareMemory permanently maps memory that the firmware shares with the system.
func firmwareMemory(at uint64, n uint32) ([]byte, error) {
	const most = 1 << 24
	if !sparedRange(at, n) || n > most {
		return nil, fmt.Errorf("%d bytes at %#x are not memory that the firmware has reserved", n, at)
	}
	v, _, _ := syscall.RawSyscall(callMapMMIO, uintptr(at), uintptr(n), 0)
	if v == 0 {
		return nil, fmt.Errorf("no memory to map %d bytes at %#x", n, at)
	}
	return unsafe.Slice((*byte)(unsafe.Pointer(v)), n), nil
}

// sparedRange reports whether nothing of Ringo's can be in n bytes of memory at an address.
func sparedRange(at uint64, n uint32) bool {
	if at == 0 || n == 0 || at >= directSize-uint64(n) {
		return false
	}
	for p := phys(at) &^ (pageSize - 1); p < phys(at)+phys(n); p += pageSize {
		if p >= lowMemoryEnd && (!named(p) || allRAM(p)) {
			return false
		}
	}
	return true
}
