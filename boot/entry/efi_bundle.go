package entry

import (
	. "ringo/x86/asm"
)

// BundleName is the file beside the EFI application that is its bundle, if the
// boot loader brings none.
const BundleName = "ringo.bundle"

// Offsets in the protocols of files.
const (
	loadFile      = 0x00
	volumeOpen    = 0x08
	fileOpen      = 0x08
	fileRead      = 0x20
	fileGetPlace  = 0x30
	fileSetPlace  = 0x38
	fileModeRead  = 1
	pathNodeMedia = 4
	pathNodeFile  = 4
	pathNodeEnd   = 0x7f

	// readMost is what some firmware reads in one call without fault.
	readMost = 1 << 20

	// netName is the bundle's name on a server. It shares the buffer of the later memory map.
	netName = varMap + 0x1000
)

// bundle loads the initrd: from the boot loader, by the path or URL of initrd= on the command
// line, or from the file beside the application, be that on a volume, a TFTP server or a web server.
func (e *efi) bundle() {
	// It would reset a machine that reads a large bundle for five minutes.
	e.boot(bootSetWatchdogTimer, Imm(0), Imm(0), Imm(0), Imm(0))
	e.fromLoader()
	e.namedPath()
	e.besidePath()
	e.fromVolume()
	e.fromTFTP()
	e.fromHTTP()
	e.fromURL()
	e.webBody()
	e.webTarget()
	e.bundleFailed()
	e.Label("bundle.end")
}

// bundleFailures are where the code goes when it cannot have the bundle, with what the
// console then shows behind its name.
var bundleFailures = []struct{ label, text string }{
	{"bundle.fail", "could not be read to its end: check the disk or the server"},
	{"bundle.large", "is too large for the firmware's free memory"},
	{"bundle.absent", "is no file of the volume that Ringo was started from: check initrd="},
	{"bundle.offline", "needs a NIC with HTTP: turn HTTP boot on in the firmware's setup"},
	{"bundle.silent", "could not be asked for by any NIC: check cable, DHCP and the server"},
	{"bundle.refused", "was refused or redirected by its server: check initrd="},
	{"bundle.length", "comes without a Content-Length: serve it as a plain file"},
}

// bundleFailed names the bundle of varPath, and says what is wrong.
func (e *efi) bundleFailed() {
	for _, f := range bundleFailures {
		e.Label(f.label)
		e.Lea(RSI, At("text."+f.label))
		e.Jmp("bundle.say")
	}
	e.Label("bundle.say")
	e.print(address(At("text.bundle")))
	e.print(address(e.variable(varPath)))
	e.Jmp("fail.text")
}

// besideName substitutes the bundle's name for the last part of a path or URL, of up to
// ECX characters at RSI. The result is at netName.
func (e *efi) besideName(name string) {
	e.Lea(RDI, e.variable(netName))
	e.Label(name + ".folder")
	e.Mov(R8, RDI)
	e.Label(name + ".letter")
	e.Dec(ECX)
	e.JccShort(S, name+".file")
	e.Lods(8)
	e.Stos(8)
	for _, c := range `/\` {
		e.Cmp(AL, Imm(c))
		e.JccShort(E, name+".folder")
	}
	e.Cmp(AL, Imm('?'))
	e.JccShort(E, name+".file")
	e.Test(AL, AL)
	e.JccShort(NZ, name+".letter")
	e.Label(name + ".file")
	e.Mov(RDI, R8)
	e.Lea(RSI, At("name.ascii"))
	e.Mov(ECX, Imm(len(BundleName)+1))
	e.Rep()
	e.Movs(8)
}

// room allocates varSize bytes for the initrd and tells boot_params. R15 is their
// address.
func (e *efi) room() {
	e.Mov(R8, e.variable(varSize))
	e.Add(R8, Imm(pageSize-1))
	e.Shr(R8, Imm(12))
	e.boot(bootAllocatePages, Imm(allocateAnyPages), Imm(loaderData), R8, address(e.variable(varPointer)))
	e.Jcc(S, "bundle.large")
	e.Mov(R15, e.variable(varPointer))
	for _, f := range []struct {
		value     Mem
		low, high int64
	}{{e.variable(varPointer), bpRamdisk, bpRamdiskHigh}, {e.variable(varSize), bpRamdiskSize, bpRamdiskSizeHigh}} {
		e.Mov(RAX, f.value)
		e.Mov(Ptr(RBP, f.low), EAX)
		e.Shr(RAX, Imm(32))
		e.Mov(Ptr(RBP, f.high), EAX)
	}
}

// fromLoader asks for the initrd that a boot loader offers.
func (e *efi) fromLoader() {
	e.Lea(RAX, At("path.initrd"))
	e.Mov(e.variable(varPointer), RAX)
	e.boot(bootLocateDevicePath, address(At("guid.load")), address(e.variable(varPointer)), address(e.variable(varDevice)))
	e.Jcc(S, "bundle.volume")
	e.boot(bootHandleProtocol, e.variable(varDevice), address(At("guid.load")), address(e.variable(varFile)))
	e.Jcc(S, "bundle.volume")
	load := func(to Operand) {
		e.Mov(R15, e.variable(varFile))
		e.call(Ptr(R15, loadFile), R15, e.variable(varRoot), Imm(0), address(e.variable(varSize)), to)
	}
	e.Mov(RAX, e.variable(varPointer)) // what is left of the path
	e.Mov(e.variable(varRoot), RAX)
	e.Mov(e.variable(varSize), Imm(0))
	load(Imm(0))
	e.Cmp(AL, Imm(efiTooSmall))
	e.Jcc(NE, "bundle.volume")
	e.room()
	load(e.variable(varPointer))
	e.Jcc(S, "bundle.fail")
	e.Jmp("bundle.end")
}

// namedPath looks for initrd= on the command line and copies the path behind it.
func (e *efi) namedPath() {
	e.Label("bundle.volume")
	e.Lea(RSI, Ptr(RBP, lowCommand))
	e.Lea(RDI, e.variable(varPath))
	e.Label("named.word")
	e.Mov(RAX, Ptr(RSI, 0)) // behind the command line there is memory of ours
	e.Test(AL, AL)
	e.Jcc(Z, "beside")
	e.Inc(RSI)
	e.Shl(RAX, Imm(8)) // seven letters
	e.Mov(RCX, Imm(0x3d64_7274_696e_6900))
	e.Cmp(RAX, RCX)
	e.JccShort(E, "named.found")
	e.Label("named.skip")
	e.Cmp(Ptr(RSI, -1).Byte(), Imm(' '))
	e.JccShort(E, "named.word")
	e.Cmp(Ptr(RSI, -1).Byte(), Imm(0))
	e.Jcc(E, "beside")
	e.Inc(RSI)
	e.JmpShort("named.skip")
	e.Label("named.found")
	e.Add(RSI, Imm(6))
	for _, scheme := range []string{"http", "https"} {
		e.Cmp(Ptr(RSI, int64(len(scheme))).Word(), Imm('/'<<8|':')) // no name of a file has a colon
		e.Jcc(E, "url")
	}
	e.Mov(ECX, Imm((varPathEnd-varPath)/2-1))
	e.Label("named.copy")
	e.Movzx(EAX, Ptr(RSI, 0).Byte())
	e.Inc(RSI)
	e.Cmp(AL, Imm(' '))
	e.JccShort(BE, "named.end")
	e.Cmp(AL, Imm('/'))
	e.JccShort(NE, "named.put")
	e.Mov(AL, Imm('\\'))
	e.Label("named.put")
	e.Stos(16)
	e.Loop("named.copy")
	e.Label("named.end")
	e.Mov(Ptr(RDI, 0).Word(), Imm(0))
	e.Mov(R15D, Imm(1)) // it must be there
	e.Jmp("open")
}

// besidePath makes the path of the file beside the application out of its own.
func (e *efi) besidePath() {
	e.Label("beside")
	e.Mov(RAX, e.variable(varImage))
	e.Mov(RDX, Ptr(RAX, imageFilePath))
	e.Mov(R8, RDI) // behind the last backslash
	e.Lea(R9, e.variable(varPathEnd-64))
	e.Test(RDX, RDX)
	e.JccShort(Z, "beside.name")
	e.Label("beside.node")
	e.Cmp(Ptr(RDX, 0).Byte(), Imm(pathNodeEnd))
	e.JccShort(E, "beside.name")
	e.Movzx(ECX, Ptr(RDX, 2).Word())
	e.Cmp(ECX, Imm(4))
	e.JccShort(B, "beside.name") // no node is shorter
	e.Lea(RSI, Ptr(RDX, 4))
	e.Cmp(Ptr(RDX, 0).Word(), Imm(pathNodeFile<<8|pathNodeMedia))
	e.Lea(RDX, Ptr(RDX, 0).Plus(RCX, 1))
	e.JccShort(NE, "beside.node")
	e.separator()
	e.Label("beside.copy")
	e.Cmp(RSI, RDX)
	e.JccShort(AE, "beside.node")
	e.Cmp(RDI, R9)
	e.JccShort(AE, "beside.node")
	e.Lods(16)
	e.Test(AX, AX)
	e.JccShort(Z, "beside.node")
	e.Stos(16)
	e.Cmp(AX, Imm('\\'))
	e.JccShort(NE, "beside.copy")
	e.Mov(R8, RDI)
	e.JmpShort("beside.copy")
	e.Label("beside.name")
	e.Mov(RDI, R8)
	e.Lea(RSI, At("name.bundle"))
	e.Mov(ECX, Imm(len(BundleName)+1))
	e.Rep()
	e.Movs(16)
	e.Xor(R15D, R15D)
}

// separator puts a backslash between two nodes of a path that have none.
func (e *efi) separator() {
	e.Cmp(RDI, R8)
	e.JccShort(E, "separator.end")
	e.Cmp(Ptr(RSI, 0).Word(), Imm('\\'))
	e.JccShort(E, "separator.end")
	e.Mov(AX, Imm('\\'))
	e.Stos(16)
	e.Mov(R8, RDI)
	e.Label("separator.end")
}

// fromVolume reads the file of varPath from the volume of the application. R15 is 0
// if it may be missing.
func (e *efi) fromVolume() {
	missing := func() {
		e.Jcc(S, "volume.missing")
	}
	e.Label("open")
	e.Mov(RAX, e.variable(varImage))
	e.Mov(RAX, Ptr(RAX, imageDevice))
	e.Test(RAX, RAX)
	e.Jcc(Z, "volume.missing")
	e.boot(bootHandleProtocol, RAX, address(At("guid.files")), address(e.variable(varPointer)))
	missing()
	e.Mov(RAX, e.variable(varPointer))
	e.call(Ptr(RAX, volumeOpen), RAX, address(e.variable(varRoot)))
	missing()
	e.Mov(RAX, e.variable(varRoot))
	e.call(Ptr(RAX, fileOpen), RAX, address(e.variable(varFile)), address(e.variable(varPath)), Imm(fileModeRead), Imm(0))
	missing()
	file := func(function int64, arguments ...any) {
		e.Mov(R10, e.variable(varFile))
		e.call(Ptr(R10, function), append([]any{R10}, arguments...)...)
		e.Jcc(S, "bundle.fail")
	}
	file(fileSetPlace, Imm(-1)) // the end
	file(fileGetPlace, address(e.variable(varSize)))
	file(fileSetPlace, Imm(0))
	e.room()
	e.Mov(RSI, e.variable(varSize)) // what is left
	e.Label("volume.read")
	e.Test(RSI, RSI)
	e.Jcc(Z, "bundle.end")
	e.Mov(EAX, Imm(readMost))
	e.Cmp(RSI, RAX)
	e.JccShort(AE, "volume.piece")
	e.Mov(RAX, RSI)
	e.Label("volume.piece")
	e.Mov(e.variable(varSize), RAX)
	file(fileRead, address(e.variable(varSize)), R15)
	e.Mov(RAX, e.variable(varSize))
	e.Test(RAX, RAX)
	e.Jcc(Z, "bundle.fail") // the file has become shorter
	e.Add(R15, RAX)
	e.Sub(RSI, RAX)
	e.Jmp("volume.read")

	e.Label("volume.missing")
	e.Test(R15D, R15D)
	e.Jcc(NZ, "bundle.absent")
}
