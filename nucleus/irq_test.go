package nucleus

import (
	"syscall"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"
)

// resetIRQs gives the machine one I/O APIC of 24 pins from GSI 16 on, whose
// registers are plain memory: it holds the last value written.
func resetIRQs() (window uintptr) {
	resetDescriptors()
	clearACPI()
	resetTables()
	nCPU.Store(2)
	for i := range cpus[:2] {
		c := &cpus[i]
		c.number, c.devices, c.nDevices = uint32(i), 0, 0
	}
	regs := addressOf(mustMap(pageSize, pageSize))
	acpi.ioapics[0] = ioapicInfo{gsi: 16, regs: regs, pins: 24}
	acpi.nIOAPIC = 1
	acpi.overrides[0] = overrideInfo{irq: 4, gsi: 20, flags: 0xf} // level, active low
	acpi.overrides[1] = overrideInfo{irq: 5, gsi: 21, flags: 5}   // edge, active high
	acpi.nOverride = 2
	return regs + 16
}

func TestIOAPICFor(t *testing.T) {
	resetIRQs()
	for gsi, pin := range map[uint32]uint32{16: 0, 20: 4, 39: 23} {
		a, got := ioapicFor(gsi)
		require.Same(t, &acpi.ioapics[0], a)
		require.Equal(t, pin, got)
	}
	for _, gsi := range []uint32{0, 15, 40, ^uint32(0)} {
		a, _ := ioapicFor(gsi)
		require.Nil(t, a, "GSI %d", gsi)
	}
}

func TestLevelInterrupt(t *testing.T) {
	window := resetIRQs()
	fd := openFD(fdEvent, 0, 0)
	v := bindISA(4, fd, 0)
	require.GreaterOrEqual(t, v, uint64(vectorDevice))
	require.EqualValues(t, v|redirectLow|redirectLevel, load32(window))
	asCPU(t, 0)
	TakeInterrupt(uint32(v))
	require.EqualValues(t, 1, fdTable[fd].count)
	require.EqualValues(t, v|redirectLow|redirectLevel|redirectMasked, load32(window), "masked until it is served")
	require.Zero(t, unmaskIRQ(v, false))
	require.EqualValues(t, v|redirectLow|redirectLevel, load32(window))
}

func TestEdgeInterrupt(t *testing.T) {
	window := resetIRQs()
	fd := openFD(fdEvent, 0, 0)
	v := bindISA(5, fd, 0)
	store32(window, 0)
	asCPU(t, 0)
	TakeInterrupt(uint32(v))
	TakeInterrupt(uint32(v))
	require.EqualValues(t, 2, fdTable[fd].count)
	require.Zero(t, load32(window), "never masked")
}

func TestBindRefusals(t *testing.T) {
	resetIRQs()
	fd := openFD(fdEvent, 0, 0)
	require.Equal(t, errno(syscall.EINVAL), bindISA(16, fd, 0))
	require.Equal(t, errno(syscall.EINVAL), bindISA(^uint64(0), fd, 0))
	require.Equal(t, errno(syscall.EINVAL), bindISA(4, 0, 0), "not a counter")
	require.Equal(t, errno(syscall.EINVAL), bindISA(4, maxFDs, 0))
	require.Equal(t, errno(syscall.ENODEV), bindISA(1, fd, 0), "no pin")
	require.Equal(t, errno(syscall.EINVAL), unmaskIRQ(256, false))
	require.Equal(t, errno(syscall.EINVAL), unmaskIRQ(vectorDevice, false))
	cpus[0].deviceInterrupt(vectorDevice) // nobody's
	require.Equal(t, errno(syscall.EINVAL), bindMSI(0, 0), "not a counter")
	for range deviceEnd - vectorDevice {
		require.Less(t, bindMSI(0, fd), uint64(deviceEnd))
	}
	require.Equal(t, errno(syscall.ENOSPC), bindMSI(0, fd))
	require.Equal(t, errno(syscall.ENOSPC), bindISA(4, fd, 0))
	require.Zero(t, freeIRQ(vectorDevice+7))
	require.Equal(t, errno(syscall.EINVAL), freeIRQ(vectorDevice+7))
	require.EqualValues(t, vectorDevice+7, bindISA(4, fd, 0))
	require.Zero(t, freeIRQ(vectorDevice))
	require.Equal(t, errno(syscall.EBUSY), bindISA(4, fd, 0))
}

// TestTakeInterrupt: an acknowledged interrupt is ended and served; the spurious
// one is not ended.
func TestTakeInterrupt(t *testing.T) {
	resetIRQs()
	fd := openFD(fdEvent, 0, 0)
	device := uint32(bindMSI(1, fd) & 0xff)
	asCPU(t, 1)
	c := &cpus[1]
	eoi := (*uint32)(unsafe.Pointer(apicPage + apicEOI))
	ended := func(vector uint32) bool {
		*eoi = 1
		TakeInterrupt(vector)
		return *eoi == 0
	}
	before := c.stats.Interrupts
	require.True(t, ended(device))
	require.EqualValues(t, 1, fdTable[fd].count)
	require.False(t, ended(vectorSpurious))
	require.EqualValues(t, before+2, c.stats.Interrupts)
}

// TestMSI: messages go to the CPU that was asked for, else to the one with the
// fewest; each is counted by its own CPU's vector, until it is given back.
func TestMSI(t *testing.T) {
	resetIRQs()
	fd, other := openFD(fdEvent, 0, 0), openFD(fdEvent, 0, 0)
	cpus[1].apicID = 9
	anyCPU := ^uint64(0)
	on0, on1 := bindMSI(anyCPU, fd), bindMSI(anyCPU, other)
	require.EqualValues(t, vectorDevice, on0)
	require.EqualValues(t, 1<<8|vectorDevice, on1)
	require.EqualValues(t, vectorDevice+1, bindMSI(0, fd))
	require.EqualValues(t, 1<<8|vectorDevice+1, bindMSI(anyCPU, fd))
	addr, data := (&Interrupt{irq: uintptr(on1)}).Message()
	require.EqualValues(t, 0xfee09000, addr)
	require.EqualValues(t, vectorDevice, data)

	cpus[1].deviceInterrupt(vectorDevice)
	require.Zero(t, fdTable[fd].count)
	require.EqualValues(t, 1, fdTable[other].count)
	require.Zero(t, freeIRQ(on1))
	cpus[1].deviceInterrupt(vectorDevice)
	require.EqualValues(t, 1, fdTable[other].count, "given back")
	cpus[1].apicID = 255
	require.Less(t, bindMSI(1, fd), uint64(1<<8), "no message reaches it")
}

// TestPCILine is level-triggered even if no table says so, and masked when it is
// given back.
func TestPCILine(t *testing.T) {
	window := resetIRQs()
	acpi.overrides[1].flags = 0
	v := bindISA(5, openFD(fdEvent, 0, 0), 1)
	require.EqualValues(t, v|redirectLevel, load32(window))
	require.Zero(t, freeIRQ(v))
	require.EqualValues(t, redirectMasked, load32(window))
	require.Equal(t, errno(syscall.EINVAL), unmaskIRQ(v, false))
	require.EqualValues(t, redirectMasked, load32(window))
}

// TestRoutedPin: one that goes by an IOMMU names the entry, and waits for it.
func TestRoutedPin(t *testing.T) {
	window := resetIRQs()
	v := bindISA(5, openFD(fdEvent, 0, 0), (0x123+1)<<pinEntry)
	require.EqualValues(t, v|redirectMasked, load32(window))
	store32(window, 0)
	require.Zero(t, unmaskIRQ(v, false))
	require.Zero(t, load32(window), "it is no level-triggered one")
	require.Zero(t, unmaskIRQ(v, true))
	require.EqualValues(t, v, load32(window))
}

// TestMaskPins: an I/O APIC that is not there reads as all ones, and takes no interrupt from
// one that is.
func TestMaskPins(t *testing.T) {
	window := resetIRQs()
	a := ioapicInfo{regs: window - 16}
	store32(window, 23<<16|0x20)
	a.maskPins()
	require.EqualValues(t, 24, a.pins)
	require.EqualValues(t, redirectMasked, load32(window))
	const firmware = 23<<16 | redirectSMI // the version, and each pin
	store32(window, firmware)
	a.maskPins()
	require.EqualValues(t, firmware, load32(window), "the firmware's pins stay as they are")
	store32(window, ^uint32(0))
	a = ioapicInfo{regs: a.regs}
	a.maskPins()
	require.Zero(t, a.regs)
	require.Zero(t, a.pins)
}
