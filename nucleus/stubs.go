package nucleus

// Functions in assembly.

func entry()
func apEntry()
func syscallEntry()
func vectorStubs()

// resume continues a thread that was saved; it never returns.
func resume(t *Thread)

func haltForever()

// breakpoint executes INT3, which is a triple fault with an empty IDT.
func breakpoint()

// vmxoff ends VMX operation, in which the CPU is.
func vmxoff()

// ReadMSRSafe reads an MSR that the processor may lack. It reports false if that raises #GP.
func ReadMSRSafe(msr uint32) (v uint64, ok bool)

// WriteMSRSafe writes an MSR that the processor may lack, or may lack bits of. It reports false if that raises #GP.
func WriteMSRSafe(msr uint32, v uint64) (ok bool)

// clearBuffers executes VERW of a data segment in memory, which does it.
func clearBuffers()

func openWindow()
func haltWindow()

// mwaitWindow waits for an interrupt like haltWindow, in the C-state that hint names. It also monitors the cache line
// of an address.
func mwaitWindow(line uintptr, hint uint32)
func pause()
func lgdt(limit uint16, base uintptr)
func lidt(limit uint16, base uintptr)
func ltr(sel uint16)

// Addresses of code.
func runtimeEntry() uintptr
func stubBase() uintptr
func syscallAddr() uintptr
func apEntryAddr() uintptr
func clockCallEntry() uintptr
func readTSCEntry() uintptr
