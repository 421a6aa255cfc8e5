package nucleus

import (
	"ringo/nucleus/reg"
	"ringo/x86"
)

// The MTRRs say which memory is cached and how, and must be the same on all CPUs (SDM volume
// 3A, section "MTRR Considerations in MP Systems"). Some firmware sets up the first CPU
// alone: on the others RAM is then so slow that the whole machine is, or registers of
// devices are cached.

// The MTRRs of fixed ranges, and how many of the others there can be.
var fixedMTRRs = [...]uint32{0x250, 0x258, 0x259, 0x268, 0x269, 0x26a, 0x26b, 0x26c, 0x26d, 0x26e, 0x26f}

const (
	mtrrCapabilities = 0xfe // Linux: MSR_MTRRcap
	mtrrHaveFixed    = 1 << 8
	mtrrBase0        = 0x200
	mtrrDefault      = 0x2ff // Linux: MSR_MTRRdefType
	mtrrOn           = 1 << 11
	maxMTRRs         = 16 // pairs of base and mask
)

// The registers are reached by these alone; tests have a model of them. A CPU may refuse what
// the first one has: on AMD's, bits of the fixed ranges are there only while SYSCFG says so,
// which some firmware leaves on. Then it goes on with its own.
var (
	mtrrRead  = reg.ReadMSR
	mtrrWrite = WriteMSRSafe
)

// memoryTypes is the content of a CPU's MTRRs.
type memoryTypes struct {
	def   uint64
	fixed [len(fixedMTRRs)]uint64
	other [2 * maxMTRRs]uint64
}

var (
	firstTypes memoryTypes
	typesTold  bool // one line is enough for all CPUs
)

// countMTRRs returns which the calling CPU has.
func countMTRRs() (fixed, other int) {
	if _, _, _, edx := reg.CPUID(x86.CPUIDVersion, 0); edx&x86.CPUID1EDXMTRR == 0 {
		return 0, 0
	}
	has := mtrrRead(mtrrCapabilities)
	if has&mtrrHaveFixed != 0 {
		fixed = len(fixedMTRRs)
	}
	return fixed, 2 * int(min(has&0xff, maxMTRRs))
}

func (m *memoryTypes) read() {
	fixed, other := countMTRRs()
	if fixed+other == 0 {
		return
	}
	m.def = mtrrRead(mtrrDefault)
	for i := range m.fixed[:fixed] {
		m.fixed[i] = mtrrRead(fixedMTRRs[i])
	}
	for i := range m.other[:other] {
		m.other[i] = mtrrRead(mtrrBase0 + uint32(i))
	}
}

// write has the calling CPU use m. Its caches are off.
func (m *memoryTypes) write() {
	fixed, other := countMTRRs()
	setMTRR(mtrrDefault, m.def&^mtrrOn)
	for i := range m.fixed[:fixed] {
		setMTRR(fixedMTRRs[i], m.fixed[i])
	}
	for i := range m.other[:other] {
		setMTRR(mtrrBase0+uint32(i), m.other[i])
	}
	setMTRR(mtrrDefault, m.def)
}

// setMTRR is a separate function so that the nucleus's rules can determine its callees.
//
//go:noinline
func setMTRR(msr uint32, v uint64) { mtrrWrite(msr, v) }

// same reports whether two CPUs have the same, without the runtime's help.
func (m *memoryTypes) same(o *memoryTypes) bool {
	differ := m.def ^ o.def
	for i := range m.fixed {
		differ |= m.fixed[i] ^ o.fixed[i]
	}
	for i := range m.other {
		differ |= m.other[i] ^ o.other[i]
	}
	return differ == 0
}

// alignTypes copies the first CPU's memory types to the calling CPU, which is starting. The other thread
// of its core has the same registers; if that one runs already, they are right.
func alignTypes() {
	var own memoryTypes
	own.read()
	if own.same(&firstTypes) {
		return
	}
	cr0, cr4 := reg.ReadCR0(), reg.ReadCR4()
	reg.WriteCR0(cr0 | x86.CR0CD)
	reg.WriteBack()
	reg.WriteCR4(cr4 &^ x86.CR4PGE) // forgets all translations
	firstTypes.write()
	reg.WriteBack()
	reg.WriteCR4(cr4)
	flushLocal()
	reg.WriteCR0(cr0)
	// Emulators forget them at an INIT.
	if _, _, ecx, _ := reg.CPUID(x86.CPUIDVersion, 0); ecx&x86.CPUID1ECXHypervisor == 0 && !typesTold {
		typesTold = true
		earlyPrint("nucleus: the firmware has given other processors than the first one other memory types (MTRRs); they are the same now\n")
	}
}
