package nucleus

import "sync"

// Processor is a CPU by its number. Its methods run on that CPU, and are slow.
type Processor uint32

// ReadMSR reads an MSR on p, and reports false if that raises #GP.
func (p Processor) ReadMSR(msr uint32) (uint64, bool) {
	r := p.access(registerAccess{kind: accessRead, number: msr})
	return r.value, r.ok
}

// WriteMSR writes an MSR on p, and reports false if that raises #GP.
func (p Processor) WriteMSR(msr uint32, v uint64) bool {
	return p.access(registerAccess{kind: accessWrite, number: msr, value: v}).ok
}

// CPUID executes that instruction on p.
func (p Processor) CPUID(leaf, sub uint32) (eax, ebx, ecx, edx uint32) {
	r := p.access(registerAccess{kind: accessCPUID, number: leaf, value: uint64(sub)})
	return r.eax, r.ebx, r.ecx, r.edx
}

var accessLock sync.Mutex // over pendingAccess

func (p Processor) access(a registerAccess) registerAccess {
	accessLock.Lock()
	defer accessLock.Unlock()
	pendingAccess = a
	OnCPU(accessRegister, uint32(p))
	return pendingAccess
}
