package iommu

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/nucleus"
)

// arrive is what becomes of a message that a requester sends: a vector of a CPU, or
// nothing. The model remembers entries until it is told to forget them.
func (u *model) arrive(requester uint16, addr uint64, data uint32) (cpu uint32, vector uint8, level, ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	if u.get32(regStatus)&cmdRemap == 0 {
		return uint32(addr>>12) & 0xff, uint8(data), false, true
	}
	if addr&messageFormat == 0 {
		return 0, 0, false, false
	}
	i := uint16(addr>>5&0x7fff | addr>>2&1<<15)
	e, known := u.interrupts[i]
	if !known {
		if uint64(i) >= 2<<(u.table&15) {
			return 0, 0, false, false
		}
		at := u.table&^0xfff + uint64(i)*16
		e = [2]uint64{u.word(at), u.word(at + 8)}
		u.interrupts[i] = e
	}
	sender := uint16(e[1])
	ignored := [4]uint16{0, 4, 6, 7}[e[1]>>16&3] // source-id qualifier
	if e[0]&1 == 0 || e[1]>>18&3 == 1 && (sender^requester)&^ignored != 0 || e[1]>>18&3 == 2 && (requester>>8 < sender>>8 || requester>>8 > sender&0xff) {
		return 0, 0, false, false
	}
	cpu = uint32(e[0] >> 32)
	if u.table&remapX2APIC == 0 {
		cpu >>= 8
	}
	return cpu, uint8(e[0] >> 16), e[0]&entryLevel != 0, true
}

// message is one that goes to a vector of a CPU.
func message(cpu uint64, vector uint32) (uint64, uint32) { return 0xfee00000 | cpu<<12, vector }

// withInterrupts is a stand with an I/O APIC of 24 pins, whose unit the firmware names.
func withInterrupts(t *testing.T, extended uint64, x2apic bool) (*stand, nucleus.PinRouter) {
	s := newStandOf(t, modelCap, extended, everything(1<<36, 3, 8, 0, 0, 2, 0xf0, 31, 0))
	var router nucleus.PinRouter
	s.config.X2APIC, s.config.IOAPICs = x2apic, map[uint8]uint32{2: 24}
	s.config.RoutePins = func(r nucleus.PinRouter) error {
		router = r
		return nil
	}
	return s.start(), router
}

// TestInterrupts: a device sends its own interrupts, and no others.
func TestInterrupts(t *testing.T) {
	for name, k := range map[string]struct {
		extended uint64
		x2apic   bool
	}{"xAPIC": {modelExtended, false}, "x2APIC": {modelExtended, true}, "not coherent": {modelExtended &^ 1, false}} {
		t.Run(name, func(t *testing.T) {
			s, router := withInterrupts(t, k.extended, k.x2apic)
			own := &guard{r: router.(*pins).units[0], sender: senderOf(s.devices[0])}
			for round := range uint32(10) {
				addr, data, err := own.Remap(message(3, 0x40+round))
				require.NoError(t, err)
				cpu, vector, _, ok := s.arrive(s.devices[0].Requester(), addr, data)
				require.True(t, ok)
				require.EqualValues(t, 3, cpu)
				require.EqualValues(t, 0x40+round, vector)
				_, _, _, ok = s.arrive(s.devices[1].Requester(), addr, data)
				require.False(t, ok, "it is not the other's")
				_, _, _, ok = s.arrive(s.devices[0].Requester(), 0xfee03000, 0x41)
				require.False(t, ok, "a message of its own making")
				_, _, _, ok = s.arrive(s.devices[0].Requester(), addr+1<<5, data)
				require.False(t, ok, "an entry that nobody has")
				own.Forget()
				_, _, _, ok = s.arrive(s.devices[0].Requester(), addr, data)
				require.False(t, ok, "it was given back")
			}
			entry, err := router.Entry(2, 23)
			require.NoError(t, err)
			require.NoError(t, router.Route(2, entry, 1, 0x55, true))
			cpu, vector, level, ok := s.arrive(0xf0f8, 0xfee00000|messageFormat|uint64(entry)<<5, 0)
			require.True(t, ok && level)
			require.EqualValues(t, 1, cpu)
			require.EqualValues(t, 0x55, vector)
			_, err = router.Entry(3, 0)
			require.ErrorContains(t, err, "no IOMMU has the I/O APIC 3")

			var all []uint64
			for {
				addr, _, err := own.Remap(message(0, 0x60))
				if err != nil {
					require.ErrorIs(t, err, errNoEntry)
					break
				}
				all = append(all, addr)
			}
			require.Len(t, all, remapEntries-24)
			own.Forget()
		})
	}
}

// TestFunctionAlias: a Marvell SATA controller sends as function 0 or as function 1.
func TestFunctionAlias(t *testing.T) {
	s := newStandOf(t, modelCap, modelExtended, everything(1<<36, 3, 8, 0, 0, 2, 0xf0, 31, 0))
	var router nucleus.PinRouter
	s.config.IOAPICs = map[uint8]uint32{2: 24}
	s.config.RoutePins = func(r nucleus.PinRouter) error {
		router = r
		return nil
	}
	d := s.devices[0]
	d.Vendor, d.Product = 0x1b4b, 0x9230
	s.start()
	m, err := d.DMA().Alloc(pageBytes, 0)
	require.NoError(t, err)
	own := &guard{r: router.(*pins).units[0], sender: senderOf(d)}
	addr, data, err := own.Remap(message(3, 0x40))
	require.NoError(t, err)
	for function := range uint16(2) {
		require.NotNil(t, s.access(d.Requester()+function, m.Addr, 1, true))
		_, _, _, ok := s.arrive(d.Requester()+function, addr, data)
		require.True(t, ok)
	}
	_, _, _, ok := s.arrive(s.devices[1].Requester(), addr, data)
	require.False(t, ok)
}

// TestDriverInterrupts: what a driver connects goes by the table.
func TestDriverInterrupts(t *testing.T) {
	s, _ := withInterrupts(t, modelExtended, false)
	f := s.functions[0]
	f.AddMSI()
	irqs, err := s.devices[0].Interrupts(1)
	require.NoError(t, err)
	c := s.devices[0].Capability(pci.CapMSI)
	addr := uint64(s.devices[0].Config.Load32(c + 4))
	require.NotZero(t, addr&messageFormat)
	want, data := irqs[0].(pci.Message).Message()
	cpu, vector, _, ok := s.arrive(s.devices[0].Requester(), addr, 0)
	require.True(t, ok)
	require.EqualValues(t, want>>12&0xff, cpu)
	require.EqualValues(t, data, vector)
	s.devices[0].CloseInterrupts()
	_, _, _, ok = s.arrive(s.devices[0].Requester(), addr, 0)
	require.False(t, ok)
}

// TestSenders: behind a bridge the bridge sends, or any number of its bus.
func TestSenders(t *testing.T) {
	s := newStand(t, modelCap, modelExtended)
	require.EqualValues(t, entrySender|3<<3, senderOf(s.devices[0]))
	require.EqualValues(t, entrySender|1<<3, senderOf(s.devices[2]))
}

// TestNotRemapped: an I/O APIC without a unit, or a unit that cannot do it, leaves
// interrupts as they are.
func TestNotRemapped(t *testing.T) {
	s := newStand(t, modelCap, modelExtended)
	s.config.IOAPICs = map[uint8]uint32{7: 24}
	s.start()
	require.Contains(t, <-s.log, "does not say which IOMMU the I/O APIC 7 is behind")
	require.Zero(t, s.get32(regStatus)&cmdRemap)
	s, router := withInterrupts(t, modelExtended&^16, true)
	require.Nil(t, router, "it knows 8-bit IDs only")
	require.Zero(t, s.get32(regStatus)&cmdRemap)
	require.NotZero(t, s.get32(regStatus)&cmdTranslate)
}
