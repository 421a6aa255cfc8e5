package pvscsirom

import (
	"ringo/boot/pe"
	. "ringo/x86/asm"
)

// The driver's code is read-only. Its memory is four pages, which begin with the protocol's interface. So the argument
// This of each method points at them.
const (
	ownMode      = 0x040 // follows the pointer to it, and the seven methods
	ownServices  = 0x050
	ownRegisters = 0x058
	ownHandle    = 0x060
	ownPCI       = 0x068
	ownSetup     = 0x100 // the arguments of cmdSetUpRings

	ownState       = 1 * pageSize
	ownRequests    = 2 * pageSize
	ownCompletions = 3 * pageSize
	ownPages       = 4
)

// Offsets in UEFI's tables and protocols.
const (
	systemBootServices = 0x60

	bootAllocatePages   = 0x28
	bootAllocatePool    = 0x40
	bootInstallProtocol = 0x80
	bootHandleProtocol  = 0x98

	loadedImageDevice = 0x18

	pciReadConfig = 0x30
	pciAttributes = 0x78
)

// bootServicesData is the type of memory that the system may reuse after the boot.
const bootServicesData = 4

// The codes of UEFI's errors, without their top bit.
const (
	invalidParameter = 2
	unsupported      = 3
	deviceError      = 7
	notFound         = 14
	timeout          = 18
)

// driver emits the code. Its functions follow Microsoft's calling convention: the arguments are in RCX, RDX, R8 and R9,
// and only RAX, R10 and R11 may be changed besides.
type driver struct{ *Asm }

// methods are the labels of the protocol's methods, in their order.
var methods = []string{"passThru", "getNextTargetLun", "buildDevicePath", "getTargetLun", "unsupported", "unsupported", "getNextTarget"}

// assemble returns the code, which begins with the entry point, and the address of its relocations.
func assemble(origin uint64) (code []byte, relocation uint64, err error) {
	d := driver{New(Bits64, origin)}
	d.entry()
	d.passThru()
	d.getNextTarget()
	d.buildDevicePath()
	d.getTargetLun()
	d.failure("invalid", invalidParameter)
	d.failure("unsupported", unsupported)
	d.failure("notFound", notFound)

	d.guid("guid.loadedImage", 0x5B1B31A1, 0x9562, 0x11D2, "\x8e\x3f\x00\xa0\xc9\x69\x72\x3b")
	d.guid("guid.pci", 0x4CF5B200, 0x68B8, 0x4CA5, "\x9e\xec\xb2\x3e\x3f\x50\x02\x9a")
	d.guid("guid.passThru", 0x143B7632, 0xB81B, 0x4CB7, "\xab\xd3\xb6\x25\xa5\xb9\xbf\xfe")
	relocation = d.Here()
	d.Raw(pe.NoRelocations...)
	code, err = d.Bytes()
	return code, relocation, err
}

func (d driver) guid(label string, a uint32, b, c uint16, rest string) {
	d.Align(8, 0)
	d.Label(label)
	d.Data32(a)
	d.Data16(b, c)
	d.Data8([]byte(rest)...)
}

// fail returns an error.
func (d driver) fail(code Imm) {
	d.Mov(EAX, code)
	d.Bts(RAX, Imm(63))
	d.Ret()
}

func (d driver) failure(label string, code Imm) {
	d.Label(label)
	d.fail(code)
}

func (d driver) succeed() {
	d.Xor(EAX, EAX)
	d.Ret()
}

// entry sets the adapter up, and installs the protocol on its handle. The firmware has loaded the driver from that very
// adapter, so no driver binding has to search for one.
//
// RBX has the driver's memory, RSI the boot services, and RDI the image's handle.
func (d driver) entry() {
	const fifthArgument, result, frame = 0x20, 0x28, 0x30 // three pushes and the frame align the stack
	call := func(function Mem) {
		d.CallTo(function.Qword())
		d.Test(RAX, RAX)
		d.Jcc(S, "entry.return")
	}
	d.Push(RBX)
	d.Push(RSI)
	d.Push(RDI)
	d.Sub(RSP, Imm(frame))
	d.Mov(RDI, RCX)
	d.Mov(RSI, Ptr(RDX, systemBootServices))

	d.Xor(ECX, ECX) // at any address
	d.Mov(EDX, Imm(bootServicesData))
	d.Mov(R8D, Imm(ownPages))
	d.Lea(R9, Ptr(RSP, result))
	call(Ptr(RSI, bootAllocatePages))
	d.Mov(RBX, Ptr(RSP, result))
	d.clear(RBX, ownPages*pageSize)
	d.Mov(Ptr(RBX, ownServices), RSI)

	d.Mov(RCX, RDI)
	d.Lea(RDX, At("guid.loadedImage"))
	d.Lea(R8, Ptr(RSP, result))
	call(Ptr(RSI, bootHandleProtocol))
	d.Mov(RAX, Ptr(RSP, result))
	d.Mov(RCX, Ptr(RAX, loadedImageDevice))
	d.Mov(Ptr(RBX, ownHandle), RCX)
	d.Lea(RDX, At("guid.pci"))
	d.Lea(R8, Ptr(RBX, ownPCI))
	call(Ptr(RSI, bootHandleProtocol))

	const enable, memoryAndBusMaster = 2, 0x600
	d.Mov(RCX, Ptr(RBX, ownPCI))
	d.Mov(EDX, Imm(enable))
	d.Mov(R8D, Imm(memoryAndBusMaster))
	d.Xor(R9D, R9D)
	call(Ptr(RCX, pciAttributes))

	const doubleWord, firstBAR = 2, 0x10 // a BAR of 32 bits without flags
	d.Mov(RCX, Ptr(RBX, ownPCI))
	d.Mov(EDX, Imm(doubleWord))
	d.Mov(R8D, Imm(firstBAR))
	d.Mov(R9D, Imm(1))
	d.Lea(RAX, Ptr(RBX, ownRegisters))
	d.Mov(Ptr(RSP, fifthArgument), RAX)
	call(Ptr(RCX, pciReadConfig))

	d.setUpRings()
	d.fillInterface()
	d.Lea(RCX, Ptr(RBX, ownHandle))
	d.Lea(RDX, At("guid.passThru"))
	d.Xor(R8D, R8D) // a native interface
	d.Mov(R9, RBX)
	d.CallTo(Ptr(RSI, bootInstallProtocol).Qword())

	d.Label("entry.return")
	d.Add(RSP, Imm(frame))
	d.Pop(RDI)
	d.Pop(RSI)
	d.Pop(RBX)
	d.Ret()
}

// clear zeroes memory. It changes RAX.
func (d driver) clear(at Reg, size Imm) {
	again := d.Unique("clear")
	d.Mov(EAX, size)
	d.Label(again)
	d.Mov(Ptr(at, -8).Plus(RAX, 1).Qword(), Imm(0))
	d.Sub(EAX, Imm(8))
	d.JccShort(NZ, again)
}

// fillInterface writes the protocol's interface to the memory in RBX.
func (d driver) fillInterface() {
	const noTargetIsTheAdapter, physicalAndLogical = -1, 3
	d.Lea(RAX, Ptr(RBX, ownMode))
	d.Mov(Ptr(RBX, 0), RAX)
	d.Mov(Ptr(RBX, ownMode).Dword(), Imm(noTargetIsTheAdapter))
	d.Mov(Ptr(RBX, ownMode+4).Dword(), Imm(physicalAndLogical))
	for i, method := range methods {
		d.Lea(RAX, At(method))
		d.Mov(Ptr(RBX, 8+8*int64(i)), RAX)
	}
}
