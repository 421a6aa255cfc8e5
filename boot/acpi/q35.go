package acpi

import (
	"fmt"

	"ringo/boot/layout"
	"ringo/memory"
	"ringo/x86"
)

// Q35 is what the tables of machine version ringo-3 depend on.
type Q35 struct {
	VCPUs int
	// MaxVCPUs is the limit of hot-add; 0 if the machine has none.
	MaxVCPUs int
	Cores    x86.CoresPerSocket
	COM2     bool
	PCI      PCI
	// ECAM is where configuration space is, in the hole below 4 GiB.
	ECAM memory.GPA
	// HPET is the low half of its capabilities register.
	HPET uint32
	// Layout is needed only if it has a region for hot-add.
	Layout *layout.Layout
	// TPM is nil without one. Tables with it need firmware to load them.
	TPM *TPM
	// Watchdog is nil without one.
	Watchdog *Watchdog
	// Labels are by the address of a hot-plug slot.
	Labels map[int]SlotLabel
	// Bridged has the occupied slots of the buses behind bridges, by bus.
	Bridged map[int][]int
}

// Offsets of the pointers in the FADT and the RSDP, and of the first in the RSDT and XSDT.
const (
	fadtFACS   = 36
	fadtDSDT   = 40
	fadtXDSDT  = 140
	rsdpRSDT   = 16
	rsdpXSDT   = 24
	headerSize = 36
)

// hpet is the HPET description table (IA-PC HPET Specification 1.0a, section 3.2.4).
type hpet struct {
	BlockID        uint32
	Address        gas
	Number         uint8
	MinimumTick    uint16
	PageProtection uint8
}

// waetPMTimerGood says in the Windows ACPI Emulated Devices Table that one read of the PM timer
// is enough.
const waetPMTimerGood uint32 = 1 << 1

// Tables makes the machine's tables.
func (q *Q35) Tables() (*Tables, error) {
	if q.VCPUs < 1 || q.possible() > MaxVCPUs {
		return nil, fmt.Errorf("%w: %d processors asked; give 1 to %d", ErrConfig, q.possible(), MaxVCPUs)
	}
	facs, err := newFACS()
	if err != nil {
		return nil, err
	}
	t := &Tables{files: map[string][]byte{FileFACS: facs}}
	fadt := t.add(q.fadt(t.add(q.dsdt())))
	t.link(fadt, fadtFACS, 4, FileFACS)
	t.link(fadt, fadtDSDT, 4, FileTables)
	t.link(fadt, fadtXDSDT, 8, FileTables)
	const minimumTick = 10_000 // 100 µs
	long := []memory.GPA{
		fadt,
		t.add(newMADT(q.VCPUs, q.Cores, q.absent()...)),
		t.add(newMCFG(q.ECAM, q.PCI.Bridges)),
		t.add(table("HPET", 1, hpet{BlockID: q.HPET, Address: gas{Address: uint64(layout.HPETBase)}, MinimumTick: minimumTick})),
		t.add(table("WAET", 1, waetPMTimerGood)),
	}
	if q.Layout != nil && q.Layout.Hotplug.Size != 0 {
		long = append(long, t.add(newSRAT(q.possible(), q.Cores, q.Layout)))
	}
	if q.TPM != nil {
		long = append(long, q.TPM.addTable(t))
	}
	if q.Watchdog != nil {
		long = append(long, t.add(q.Watchdog.table()))
	}
	var short []uint32
	for _, at := range long {
		short = append(short, uint32(at))
	}
	rsdt, xsdt := t.add(table("RSDT", rsdtRevision, short)), t.add(table("XSDT", xsdtRevision, long))
	for i := range long {
		t.link(rsdt, headerSize+4*i, 4, FileTables)
		t.link(xsdt, headerSize+8*i, 8, FileTables)
	}
	rsdp, err := newRSDP(rsdt, xsdt)
	if err != nil {
		return nil, err
	}
	rsdp[rsdpSum], rsdp[rsdpExtSum] = 0, 0
	t.files[FileRSDP] = rsdp
	t.pointers = append(t.pointers, pointer{FileRSDP, rsdpRSDT, 4, FileTables}, pointer{FileRSDP, rsdpXSDT, 8, FileTables})
	t.sums = append(t.sums, sum{FileRSDP, rsdpSum, 0, rsdpV1Size}, sum{FileRSDP, rsdpExtSum, 0, rsdpSize})
	return t, t.err
}

// fadt adds general-purpose events, a keyboard controller and VGA.
func (q *Q35) fadt(dsdt memory.GPA) ([]byte, error) {
	f := commonFADT(0, dsdt)
	f.GPE0Blk, f.GPE0BlkLen = layout.GPEPort, layout.GPESize
	f.XGPE0Blk = ioRegister(layout.GPEPort, layout.GPESize, accessByte)
	f.IAPCBootArch = bootLegacyDevices | boot8042 | bootNoASPM
	return table("FACP", fadtMajor, f)
}
