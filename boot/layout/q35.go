package layout

import "ringo/memory"

// The map of machine version ringo-3, whose firmware expects a Q35. All that is not named here
// is as in ringo-2.
const (
	VGABase, VGASize = memory.GPA(0xA_0000), 0x2_0000

	Q35HoleStart memory.GPA = 0x8000_0000 // ECAM must not lie in RAM
	Q35ECAMBase  memory.GPA = 0xB000_0000 // where firmware puts it
	Q35ECAMSize             = 0x1000_0000
	Q35PCIEnd               = IOAPICBase // SeaBIOS assigns BARs downwards from here

	// VideoHome is the home of the framebuffer (see memory.Movable): in the part of ECAM that has
	// no bus, where no BAR can be.
	VideoHome memory.GPA = Q35ECAMBase + Q35ECAMSize - VideoSize
	VideoSize            = 16 << 20

	GenerationIDBase memory.GPA = 0xFEDF_0000 // one page

	// Firmware ends at 4 GiB. UEFI's begins with its variables.
	FlashBase memory.GPA = HoleEnd - FlashSize
	FlashSize            = 4 << 20
)

// Ports of ringo-3, in ascending order.
const (
	KeyboardDataPort    = 0x060
	KeyboardCommandPort = 0x064
	FWConfigPort        = 0x510
	FWConfigSize        = 12
	GPEPort             = PMBase + 0x20
	GPESize             = 16
	WatchdogPort        = 0x6C0 // with a watchdog; 16 ports
	HotplugPort         = 0xCC0
	HotplugSize         = 12
	CPUCountPort        = HotplugPort + HotplugSize // with vcpus-max: how many vCPUs are present
	CPUCountSize        = 4
	Q35PortsBase        = 0x1000 // for I/O BARs, to the end
)

// ISA interrupts of ringo-3.
const (
	KeyboardIRQ = 1
	MouseIRQ    = 12
)

// HPETGSI is the I/O APIC's first input for the HPET's timers; it has the four from there on.
const HPETGSI = 20

// General-purpose events.
const (
	HotplugGPE      = 1
	CPUHotplugGPE   = 2
	GenerationIDGPE = 5
)

// The slots of the PCI bus that take hot-plugged devices.
const (
	FirstHotplugSlot = 1
	LastHotplugSlot  = 24
)

// LPCSlot holds the ICH9's LPC bridge, and as function 2 its SATA controller.
const LPCSlot = 31

// Q35PCIIRQ has the PIC's IRQ for each of the four PCI interrupt lines, as the firmware of a Q35 assigns them.
var Q35PCIIRQ = [4]uint8{10, 10, 11, 11}

// NewQ35 returns the layout of a machine with a Q35 chipset and that much RAM.
func NewQ35(ram uint64) (*Layout, error) {
	l, err := newLayout(ram, Q35HoleStart)
	if err == nil {
		l.VGA = Range{VGABase, VGASize}
	}
	return l, err
}
