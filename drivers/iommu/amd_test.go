package iommu

import (
	"encoding/binary"
	"math/bits"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/dma"
	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
)

// amdModel is an AMD-Vi unit. Like the other model it remembers all that it may.
type amdModel struct {
	t *testing.T
	m *pcitest.Machine
	f *pcitest.Function // the unit's own

	mu      sync.Mutex
	regs    [amdBytes]byte
	devices map[uint16][4]uint64
	pages   map[translation]uint64
	entries map[uint16]map[uint32]uint32 // of tables of interrupts, by requester
	// tables says which domains' ways to their pages are remembered from before: they lead
	// to all of memory.
	tables map[uint16]bool
}

func (u *amdModel) get(at uint32) uint64    { return binary.LittleEndian.Uint64(u.regs[at:]) }
func (u *amdModel) set(at uint32, v uint64) { binary.LittleEndian.PutUint64(u.regs[at:], v) }

// Load implements pcitest.Model.
func (u *amdModel) Load(off uint32, _ int) uint64 {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.get(off)
}

// Store implements pcitest.Model.
func (u *amdModel) Store(off uint32, _ int, v uint64) {
	u.mu.Lock()
	defer u.mu.Unlock()
	switch off {
	case amdStatus:
		u.set(off, u.get(off)&^(v&(amdOverflow|amdLogged)))
		return
	case amdControl:
		u.set(amdStatus, u.get(amdStatus)&^(amdLogRuns|amdRuns)|v&amdLog<<1|v&amdRun>>8)
	case amdDevices, amdCommands, amdEvents, amdExcluded:
		if running := map[bool]uint64{false: amdRuns, true: amdLogRuns}[off == amdEvents]; u.get(amdStatus)&running != 0 {
			u.t.Errorf("register %#x changes while the unit runs", off)
		}
	}
	u.set(off, v)
	if u.get(amdControl)&amdRun != 0 {
		u.serve()
	}
}

func (u *amdModel) serve() {
	for at := u.get(amdHead); at != u.get(amdTail); {
		c := dma.View[uint64](u.m.Mem.At(u.get(amdCommands)&entryAddress+at, 16))
		device, domain := uint16(c[0]), uint16(c[0]>>amdDomain)
		switch c[0] >> 60 {
		case 1:
			dma.View[atomic.Uint64](u.m.Mem.At(c[0]&(1<<52-8), 8))[0].Store(c[1])
		case 2:
			delete(u.devices, device)
		case 3:
			n := uint64(1)
			if c[1]&amdMany != 0 {
				n = 2 << bits.TrailingZeros64(^(c[1] >> 12))
			}
			if c[1]&amdTables != 0 {
				delete(u.tables, domain)
			}
			first := c[1] >> 12 &^ (n - 1)
			for k := range u.pages {
				if k.domain == domain && k.page >= first && k.page-first < n {
					delete(u.pages, k)
				}
			}
		case 5:
			delete(u.entries, device)
		default:
			u.t.Errorf("command %#x", c[0])
		}
		at = (at + 16) % pageBytes
		u.set(amdHead, at)
	}
}

func (u *amdModel) word(at uint64) uint64 {
	return dma.View[atomic.Uint64](u.m.Mem.At(at, 8))[0].Load()
}

// device gives an entry of the device table.
func (u *amdModel) device(requester uint16) [4]uint64 {
	e, known := u.devices[requester]
	if !known {
		for i := range e {
			e[i] = u.word(u.get(amdDevices)&entryAddress + uint64(requester)*32 + uint64(i)*8)
		}
		u.devices[requester] = e
	}
	return e
}

// access is one of a device, within a page. It gives the memory, or nil if it is stopped.
func (u *amdModel) access(requester uint16, addr uint64, n int, write bool) []byte {
	u.mu.Lock()
	if u.get(amdControl)&amdOn == 0 {
		u.mu.Unlock()
		return u.m.Mem.At(addr, n)
	}
	d := u.device(requester)
	key := translation{uint16(d[1]), addr >> 12}
	e, known := u.pages[key]
	if end := u.get(amdExcluded + 8); u.tables[key.domain] || u.get(amdExcluded)&1 != 0 && addr <= end {
		e, known = addr&^0xfff|amdRights|1, true
	}
	if !known {
		e = d[0]
		for e&1 != 0 && e>>9&7 != 0 {
			level := e >> 9 & 7
			if level == d[0]>>9&7 && addr>>(12+9*level) != 0 {
				e = 0
				break
			}
			if e = u.word(e&entryAddress + addr>>(9*level)&0xff8); level == 2 && e&1 != 0 && e>>9&7 == 0 {
				e |= addr & 0x1ff000
			}
		}
		u.pages[key] = e
	}
	right := uint64(1 << 61)
	if write {
		right = 1 << 62
	}
	if e&1 != 0 && e&right != 0 {
		u.mu.Unlock()
		return u.m.Mem.At(e&entryAddress|addr&0xfff, n)
	}
	event := uint64(requester) | eventPageFault<<60
	if write {
		event |= eventWrites
	}
	u.record(event, addr)
	u.mu.Unlock()
	u.f.Interrupt(0)
	return nil
}

// record writes an event into the log, if there is room.
func (u *amdModel) record(event, addr uint64) {
	tail := u.get(amdEventTail)
	next := (tail + eventBytes) % pageBytes
	if next == u.get(amdEventHead) || u.get(amdStatus)&amdOverflow != 0 {
		u.set(amdStatus, u.get(amdStatus)|amdOverflow)
		return
	}
	w := dma.View[uint64](u.m.Mem.At(u.get(amdEvents)&entryAddress+tail, eventBytes))
	w[0], w[1] = event, addr
	u.set(amdEventTail, next)
	u.set(amdStatus, u.get(amdStatus)|amdLogged)
}

// arrive is what becomes of a message that a requester sends.
func (u *amdModel) arrive(requester uint16, addr uint64, data uint32) (cpu, vector uint32, ok bool) {
	u.mu.Lock()
	defer u.mu.Unlock()
	d := u.device(requester)
	switch {
	case d[2]&amdInterrupts == 0:
		return uint32(addr>>12) & 0xff, data & 0xff, true
	case d[2]&(3<<60) != amdRemapped || data>>(d[2]>>1&15) != 0:
		return 0, 0, false
	}
	if u.entries[requester] == nil {
		u.entries[requester] = map[uint32]uint32{}
	}
	e, known := u.entries[requester][data]
	if !known {
		table := d[2] & (1<<52 - 64)
		if u.get(amdControl)&(1<<17) == 0 {
			e = dma.View[atomic.Uint32](u.m.Mem.At(table+uint64(data)*4, 4))[0].Load()
		} else { // GAEn: 128 bits, with a destination of 24 bits in the first word
			low, high := u.word(table+uint64(data)*16), u.word(table+uint64(data)*16+8)
			require.Zero(u.t, low>>16|high>>8)
			e = uint32(low | high<<16)
		}
		u.entries[requester][data] = e
	}
	return e >> 8 & 0xff, e >> 16 & 0xff, e&1 != 0
}

// newAMDStand is newStand with an AMD-Vi unit, which is function 00:1f.0 itself.
func newAMDStand(t *testing.T) (*stand, *amdModel) {
	s := newStand(t, modelCap, modelExtended)
	own := pcitest.NewFunction(0x1022, 1, 0x080600)
	u := &amdModel{t: t, m: s.m, f: own, devices: map[uint16][4]uint64{}, pages: map[translation]uint64{}, entries: map[uint16]map[uint32]uint32{}}
	own.SetBAR(1, amdBytes, false, u)
	own.AddMSI()
	s.m.Plug(pci.Address{Device: 30}, own)
	s.m.Plug(pci.Address{Device: 0x14}, pcitest.NewFunction(0x1022, 0x790b, 0x0c0500)) // SMBus, with the I/O APIC's ID

	b := make([]byte, 48)
	copy(b, "IVRS")
	b = append(b, 0x10, 0xf, 40, 0, 30<<3, 0, 0, 0)
	b = binary.LittleEndian.AppendUint64(b, 2<<36)
	b = append(b, make([]byte, 8)...)
	b = append(b, 3, 0, 0, 0x10, 4, 0xff, 0xff, 0, 72, 0, 0, 0xd7, 2, 0xa0, 0, 1)
	binary.LittleEndian.PutUint32(b[4:], uint32(len(b)))
	var sum byte
	for _, c := range b {
		sum += c
	}
	b[9] = -sum
	var err error
	s.found, err = Find(s.m, nil, b)
	require.NoError(t, err)
	require.Equal(t, "AMD-Vi, 1 unit: 48-bit addresses, interrupt remapping", s.found.String())
	for _, d := range pci.Scan(s.m) {
		if d.Vendor == 0x1022 {
			s.config.Devices = append(s.config.Devices, d)
		}
	}
	s.access = u.access
	return s, u
}

// TestAMDInterrupts: a device sends its own interrupts, and no others. Interrupts of I/O APICs
// pass through.
func TestAMDInterrupts(t *testing.T) {
	t.Run("xAPIC", func(t *testing.T) { testAMDInterrupts(t, false) })
	t.Run("x2APIC", func(t *testing.T) { testAMDInterrupts(t, true) })
}

func testAMDInterrupts(t *testing.T, x2APIC bool) {
	s, u := newAMDStand(t)
	s.config.X2APIC = x2APIC
	u.set(0x30, 1<<2|1<<7)
	_, _ = s.m.MSI() // so that the unit's own vector is not 0
	s.functions[0].AddMSI()
	s.functions[1].AddMSI()
	s.start()
	for i, d := range s.devices[:2] {
		irqs, err := d.Interrupts(1)
		require.NoError(t, err)
		c := d.Capability(pci.CapMSI)
		addr, data := uint64(d.Config.Load32(c+4)), uint32(d.Config.Load16(c+12))
		want, vector := irqs[0].(pci.Message).Message()
		cpu, got, ok := u.arrive(d.Requester(), addr, data)
		require.True(t, ok)
		require.EqualValues(t, want>>12&0xff, cpu)
		require.EqualValues(t, vector, got)
		_, _, ok = u.arrive(d.Requester(), addr, data+1)
		require.False(t, ok, "an entry that nobody has")
		if i == 0 {
			_, _, ok = u.arrive(s.devices[1].Requester(), addr, data)
			require.False(t, ok, "it is not the other's")
		}
		d.CloseInterrupts()
		_, _, ok = u.arrive(d.Requester(), addr, data)
		require.False(t, ok, "it was given back")
	}
	require.EqualValues(t, 1<<40, u.device(s.devices[0].Requester())[1]&amdManagement, "as the firmware wants it")
	require.Equal(t, uint64(amdPassed), u.device(0xa0)[2])
	require.Equal(t, x2APIC, u.get(amdControl)>>50 == 3 && u.get(0x170)>>32 != 0, "XTEn, and the route of events")
	require.EqualValues(t, 1<<1|1<<8|1<<9|1<<11, u.get(amdControl)&(1<<1|1<<8|1<<9|1<<11))
	_, vector, ok := u.arrive(0xa0, 0xfee00000, 0x33)
	require.True(t, ok)
	require.EqualValues(t, 0x33, vector)
	_, _, ok = u.arrive(0x7f00, 0xfee00000, 0x33)
	require.False(t, ok, "nobody knows it")
}

// TestAMDEvents: what the unit logs is told, also after there was no room for more.
func TestAMDEvents(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, u := newAMDStand(t)
		s.start()
		d := s.devices[0]
		require.Nil(t, s.access(d.Requester(), 0x12345678, 4, true))
		require.Contains(t, <-s.log, d.String()+" (no driver) wrote to memory that it was not given, at 0x12345000")
		time.Sleep(tellEvery)
		u.mu.Lock()
		for range 300 {
			u.record(uint64(d.Requester())|eventPageFault<<60, 0x5000)
		}
		u.mu.Unlock()
		u.f.Interrupt(0)
		require.Contains(t, <-s.log, "read memory that it was not given, at 0x5000")
		time.Sleep(tellEvery)
		require.Nil(t, s.access(d.Requester(), 0x6000, 4, false))
		for line := range s.log {
			if line != d.String()+" (no driver) goes on, so it cannot use memory any more" {
				require.Contains(t, line, "read memory that it was not given, at 0x6000")
				break
			}
		}
		s.m.Close()
		time.Sleep(time.Second)
	})
}
