package pci

// Q35 configures the host bridge of Intel's Q35, by which OVMF and SeaBIOS recognize their
// machine. The legacy area below 1 MiB is always RAM, whatever its PAM registers say.
type Q35 struct {
	// ECAM is where configuration space is put unless the root complex stays Unconfigured. It
	// lies in Config.Low, and is aligned to 256 MiB.
	ECAM uint64
}

var q35ID = ID{Vendor: 0x8086, Device: 0x29C0, SubVendor: 0x1AF4, Subsystem: 0x1100, Class: 0x06_00_00}

// PCIEXBAR places ECAM, always with room for 256 buses and below 4 GiB.
const (
	regPCIEXBAR    = 0x60
	pciexbarEnable = 1 << 0
	q35ECAMSize    = 256 << 20
)

var q35Registers = []Register{
	{Offset: regPCIEXBAR, Value: []byte{0, 0, 0, 0xE0}, Writable: []byte{pciexbarEnable, 0, 0, 0xF0}},
}

// remapECAM follows PCIEXBAR. mu is held.
func (r *Root) remapECAM() {
	var to window
	bar := r.functions[0].get32(regPCIEXBAR)
	if a := uint64(bar &^ (q35ECAMSize - 1)); bar&pciexbarEnable != 0 && r.cfg.Low.holds(a, q35ECAMSize) {
		to = window{a, q35ECAMSize}
	}
	if r.ecam != to && r.ecam.size != 0 {
		_ = r.cfg.MMIO.Remove(r.ecam.start) // only this method adds and removes it
		r.ecam = window{}
	}
	if r.ecam != to && r.cfg.MMIO.Add("pci-config", to.start, to.size, r.ECAM()) == nil {
		r.ecam = to
	}
}

// ECAMBase is where a Q35 has configuration space now; false if it is nowhere.
func (r *Root) ECAMBase() (uint64, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ecam.start, r.ecam.size != 0
}

// Span is the range from the lowest to the highest memory BAR that lies in w; empty if none does.
func (r *Root) Span(w Window) (span Window) {
	r.mu.Lock()
	defer r.mu.Unlock()
	first, end := ^uint64(0), uint64(0)
	for _, f := range r.present {
		for i := range f.BARs {
			if b, a := &f.BARs[i], f.address(i); b.Size != 0 && !b.IO && w.holds(a, b.Size) {
				first, end = min(first, a), max(end, a+b.Size)
			}
		}
	}
	if end == 0 {
		return Window{}
	}
	return Window{first, end - first}
}

// lastRotatingSlot is the last slot of a Q35 whose pins are swizzled.
const lastRotatingSlot = 24

// Line is which of the four interrupt lines a slot's pin, 1 to 4, is wired to. The firmware of
// a Q35 assumes that the slots of the ICH9's own devices are not swizzled.
func (r *Root) Line(slot, pin int) int {
	if r.cfg.Q35 != nil && slot > lastRotatingSlot {
		slot = 0
	}
	return Swizzle(slot, pin)
}
