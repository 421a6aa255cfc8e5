package entry

import (
	"ringo/boot/pe"
	. "ringo/x86/asm"
)

// Offsets in EFI's tables and protocols (UEFI specification 2.10, chapters 4 "EFI System Table" and 7 "Services — Boot
// Services", and the chapters on the protocols).
const (
	systemConOut       = 0x40
	systemBootServices = 0x60

	bootAllocatePages      = 0x28
	bootGetMemoryMap       = 0x38
	bootCreateEvent        = 0x50
	bootSetTimer           = 0x58
	bootCheckEvent         = 0x78
	bootHandleProtocol     = 0x98
	bootLocateDevicePath   = 0xb8
	bootExitBootServices   = 0xe8
	bootStall              = 0xf8
	bootSetWatchdogTimer   = 0x100
	bootConnectController  = 0x108
	bootLocateHandleBuffer = 0x138
	bootLocateProtocol     = 0x140
	textOutputString       = 0x08
	imageDevice            = 0x18
	imageFilePath          = 0x20
	imageOptionsSize       = 0x30
	imageOptions           = 0x38
	attributesClear        = 0x10
	attributeReadOnly      = 0x20000
	attributeExecProtected = 0x4000

	allocateAnyPages = 0
	allocateMax      = 1 // an address that the pages end below
	loaderCode       = 1
	loaderData       = 2

	byProtocol = 2

	efiTooSmall  = 5 // the low bits of EFI_BUFFER_TOO_SMALL
	efiLoadError = -1<<63 | 1
)

// What the EFI code allocates below 4 GiB behind the room for the image: what
// the image reads before it uses any other memory.
const (
	lowParams  = 0                     // boot_params
	lowCommand = lowParams + bpSize    // the command line
	lowMap     = lowCommand + pageSize // the memory map as e820 entries
	lowSize    = lowMap + efiMapSize/efiMapEntryMin*e820EntrySize/pageSize*pageSize + pageSize

	efiMapSize     = 128 << 10 // room for the firmware's memory map
	efiMapEntryMin = 40
)

// Variables of the EFI code, behind that.
const (
	varHandle  = 8 * iota
	varImage   // loaded image protocol
	varPointer // what a call returns
	varDevice
	varSize
	varKey
	varEntrySize
	varVersion
	varRoot
	varFile
	varHandles // eachHandle: the next one
	varLeft    // and how many follow
	varTimer
	varExpired
	varServer          // 16 bytes
	varServer2         // their end
	varPath    = 0x100 // UCS-2
	varPathEnd = 0x1000
	varMap     = 0x1000
	efiScratch = varMap + efiMapSize
)

// efi emits the EFI code. These registers keep their meaning in all of it:
//
//	RBX  the variables
//	R12  the system table
//	R13  the boot services
//	R14  the memory that the image will have, below 4 GiB
//	RBP  boot_params in it
type efi struct {
	*Asm
	l    layout
	head string // label of the head in the loaded file
}

// efiCode makes the code of the application, which the file has from offset text on. It is
// position-independent, and writes nothing to where the file was loaded.
func efiCode(l layout, text int) *Asm {
	e := &efi{New(Bits64, uint64(text)), l, "head"}
	e.Label("efi")
	e.enter(RCX, RDX)
	e.allocate()
	e.boot(bootHandleProtocol, e.variable(varHandle), address(At("guid.image")), address(e.variable(varImage)))
	e.Jcc(S, "fail")
	e.Lea(RSI, At("efi").Off(int64(-text)))
	e.params()
	e.Mov(Ptr(RBP, bpLoaderType).Byte(), Imm(0xff))
	e.loadOptions()
	e.commandLine()
	e.bundle()
	e.finish()
	e.bundleData()
	e.Align(4, 0)
	e.Label("relocation")
	e.Raw(pe.NoRelocations...)
	e.Align(pageSize, 0)
	e.Label("head")
	return e.Asm
}

// finish is the way to the head once boot_params has command line and initrd.
func (e *efi) finish() {
	e.verify()
	e.framebuffer()
	e.executable()
	e.leave()
	e.memoryMap()
	e.start()
	e.fail()
	e.data()
}

// address is an argument: the address of a memory operand.
type address Mem

// variable is one of the EFI code's variables.
func (e *efi) variable(offset int64) Mem { return Ptr(RBX, offset).Qword() }

// call calls the function whose pointer is at f by EFI's convention: arguments
// in RCX, RDX, R8, R9 and on the stack. The result is in RAX, and the sign flag
// tells of an error. RAX and RCX to R11 change.
func (e *efi) call(f Mem, arguments ...any) {
	registers := []Reg{RCX, RDX, R8, R9}
	for i, v := range arguments {
		to := R11
		if i < len(registers) {
			to = registers[i]
		}
		switch v := v.(type) {
		case address:
			e.Lea(to, Mem(v))
		case Imm:
			e.Mov(to, v)
		case Reg:
			e.Mov(to, v)
		case Mem:
			e.Mov(to, v)
		}
		if i >= len(registers) {
			e.Mov(Ptr(RSP, int64(8*i)), to)
		}
	}
	e.CallTo(f.Qword())
	e.Test(RAX, RAX)
}

// boot calls a boot service.
func (e *efi) boot(service int64, arguments ...any) { e.call(Ptr(R13, service), arguments...) }

// saved are the registers that EFI wants back, if the code returns.
var saved = []Reg{RBX, RBP, RSI, RDI, R12, R13, R14, R15}

// The stack frame begins with room for ten arguments of a call.
const (
	framePointer = 0x50 // a result, as long as there are no variables
	frameStack   = 0x58 // RSP before the frame
	frame        = 0x60
)

// eachHandle runs body with each handle that has a protocol in varDevice. Body goes to
// name.next for the next one, and to name.end for no more.
func (e *efi) eachHandle(name, guid string, body func()) {
	e.boot(bootLocateHandleBuffer, Imm(byProtocol), address(At(guid)), Imm(0), address(e.variable(varLeft)), address(e.variable(varHandles)))
	e.Jcc(S, name+".end")
	e.Label(name + ".next")
	e.Dec(e.variable(varLeft))
	e.Jcc(S, name+".end")
	e.Mov(RAX, e.variable(varHandles))
	e.Add(e.variable(varHandles), Imm(8))
	e.Mov(RAX, Ptr(RAX, 0))
	e.Mov(e.variable(varDevice), RAX)
	body()
	e.Jmp(name + ".next")
	e.Label(name + ".end")
}

// enter makes the frame, and leaves the image's handle in R15.
func (e *efi) enter(handle, system Reg) {
	for _, r := range saved {
		e.Push(r)
	}
	e.Mov(RAX, RSP)
	e.And(RSP, Imm(-16))
	e.Sub(RSP, Imm(frame))
	e.Mov(Ptr(RSP, frameStack), RAX)
	e.Cld()
	e.Mov(R15, handle)
	e.Mov(R12, system)
	e.Mov(R13, Ptr(R12, systemBootServices))
}

// allocate takes the image's memory, and clears what is behind it. RSI stays.
func (e *efi) allocate() {
	pointer := Ptr(RSP, framePointer)
	e.Mov(EAX, Imm(0xffff_ffff))
	e.Mov(pointer, RAX)
	e.boot(bootAllocatePages, Imm(allocateMax), Imm(loaderCode), Imm((e.l.end+lowSize+efiScratch)/pageSize), address(pointer))
	e.Jcc(S, "fail.memory")
	e.Mov(R14, pointer)
	e.Lea(RBP, Ptr(R14, int64(e.l.end)))
	e.Lea(RBX, Ptr(RBP, lowSize))
	e.Mov(RDI, RBP)
	e.Mov(ECX, Imm((lowSize+efiScratch)/8))
	e.Xor(EAX, EAX)
	e.Rep()
	e.Stos(64)
	e.Mov(e.variable(varHandle), R15)
}

// params fills boot_params with the setup header of the page at RSI, and with the way to
// the system table.
func (e *efi) params() {
	e.Add(RSI, Imm(headerOffset))
	e.Lea(RDI, Ptr(RBP, headerOffset))
	e.Mov(ECX, Imm(headerEnd-headerOffset))
	e.Rep()
	e.Movs(8)
	e.Mov(Ptr(RBP, bpEFISignature).Dword(), Imm(efiSignature64))
	e.Mov(Ptr(RBP, bpEFISystem), R12D)
	e.Mov(RAX, R12)
	e.Shr(RAX, Imm(32))
	e.Mov(Ptr(RBP, bpEFISystemHigh), EAX)
}

// loadOptions gives the application's options as commandLine takes them. They are UCS-2,
// but some who set them in the firmware write bytes.
func (e *efi) loadOptions() {
	e.Mov(RAX, e.variable(varImage))
	e.Mov(RSI, Ptr(RAX, imageOptions))
	e.Mov(ECX, Ptr(RAX, imageOptionsSize))
	e.Mov(R8D, Imm(2))
	e.Test(RSI, RSI)
	e.JccShort(Z, "options.wide")
	e.Cmp(ECX, R8D)
	e.JccShort(B, "options.wide")
	e.Cmp(Ptr(RSI, 1).Byte(), Imm(0))
	e.JccShort(E, "options.wide")
	e.Mov(R8D, Imm(1))
	e.Label("options.wide")
}

// commandLine makes a command line in ASCII of up to ECX bytes at RSI, where a character
// has R8 bytes.
func (e *efi) commandLine() {
	e.Lea(RDI, Ptr(RBP, lowCommand))
	e.Mov(Ptr(RBP, bpCommandLine), EDI)
	e.Test(RSI, RSI)
	e.Jcc(Z, "options.end")
	e.Mov(R9D, Imm(commandLineMax))
	e.Label("options.next")
	e.Sub(ECX, R8D)
	e.JccShort(B, "options.end")
	e.Movzx(EAX, Ptr(RSI, 0).Byte())
	e.Cmp(R8D, Imm(2))
	e.JccShort(NE, "options.narrow")
	e.Movzx(EAX, Ptr(RSI, 0).Word())
	e.Label("options.narrow")
	e.Add(RSI, R8)
	e.Test(EAX, EAX)
	e.JccShort(Z, "options.end")
	e.Cmp(EAX, Imm(' '))
	e.JccShort(AE, "options.printable")
	e.Mov(EAX, Imm(' '))
	e.Label("options.printable")
	e.Cmp(EAX, Imm('~'))
	e.JccShort(BE, "options.ascii")
	e.Mov(EAX, Imm('?'))
	e.Label("options.ascii")
	e.Stos(8)
	e.Dec(R9D)
	e.JccShort(NZ, "options.next")
	e.Label("options.end")
}

// verify refuses a damaged payload while the firmware can still print, and boot something else.
func (e *efi) verify() {
	if e.l.checked != 0 {
		e.Lea(RDI, At(e.head).Off(headSize))
		checkCRC(e.Asm, int64(e.l.checked), Ptr(RBX, varMap))
	}
}

// executable makes the head's memory so, where the firmware gives out none that
// is: the processor passes through it on its way out of 64-bit mode.
func (e *efi) executable() {
	e.Lea(RSI, At(e.head))
	e.Mov(RDI, R14)
	e.Mov(ECX, Imm(e.l.fileEnd/8))
	e.Rep()
	e.Movs(64)
	e.boot(bootLocateProtocol, address(At("guid.attributes")), Imm(0), address(e.variable(varPointer)))
	e.Jcc(S, "executable.end")
	e.Mov(RAX, e.variable(varPointer))
	e.call(Ptr(RAX, attributesClear), e.variable(varPointer), R14, Imm(headSize), Imm(attributeReadOnly|attributeExecProtected))
	e.Label("executable.end")
}

// start enters the head as a 64-bit boot loader does.
func (e *efi) start() {
	e.Mov(RSI, RBP)
	e.Lea(RAX, Ptr(R14, entry64Offset))
	e.JmpTo(RAX)
}

// fail returns to the firmware, which goes on with the next thing that it can
// start. At fail.text a message is in RSI.
func (e *efi) fail() {
	e.Label("damaged")
	e.Lea(RSI, At("text.damaged"))
	e.JmpShort("fail.text")
	e.Label("fail.memory")
	e.Lea(RSI, At("text.memory"))
	e.Label("fail.text")
	e.print(RSI)
	e.boot(bootStall, Imm(5_000_000)) // the firmware may clear the screen
	e.Mov(RAX, Imm(efiLoadError))     // after a success it would show its menu
	e.Label("fail")
	e.Mov(RSP, Ptr(RSP, frameStack))
	for i := len(saved) - 1; i >= 0; i-- {
		e.Pop(saved[i])
	}
	e.Ret()
}

// print writes a text on the firmware's console.
func (e *efi) print(text any) {
	e.Mov(RAX, Ptr(R12, systemConOut))
	e.call(Ptr(RAX, textOutputString), RAX, text)
}
