package xhci_test

import (
	"encoding/binary"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/clock/clocktest"
	"ringo/devices/devtest"
	"ringo/devices/pci"
	"ringo/devices/xhci"
	"ringo/internal/usbdev"
	"ringo/memory"
)

var le = binary.LittleEndian

// Where the driver keeps its structures. Each ring has ringSize TRBs, so that all of them wrap.
const (
	contextArray, output, input, table = 0x1000, 0x2000, 0x3000, 0x4000
	events, commands, control, reports = 0x5000, 0x6000, 0x7000, 0x8000
	buffer                             = 0x9000
	ringSize                           = 8
	isp, chain, ioc, immediate         = 1 << 2, 1 << 4, 1 << 5, 1 << 6
)

type trb struct {
	parameter       uint64
	status, control uint32
}

func (t trb) code() uint32 { return t.status >> 24 }

// driver follows section 4 of the xHCI specification.
type driver struct {
	*xhci.Controller
	t                     testing.TB
	root                  *pci.Root
	memory                *devtest.Memory
	clock                 *clocktest.Fake
	line                  devtest.Line
	bar                   devices.Handler
	op, runtime, doorbell uint64
	produced              map[uint64]int // TRBs, links included, by ring
	consumed              int
	beforeRead            func()
	assigned              bool
}

// slowMemory calls a function, if there is one, before the controller reads.
type slowMemory struct {
	*devtest.Memory
	before *func()
}

func (m slowMemory) ReadAt(p []byte, a memory.GPA) error {
	if *m.before != nil {
		(*m.before)()
	}
	return m.Memory.ReadAt(p, a)
}

// newDriver has the tablet, or else the devices of an assignment.
func newDriver(t testing.TB, mem *devtest.Memory, a usbdev.Assignment) *driver {
	d := &driver{t: t, memory: mem, clock: clocktest.NewFake(time.Time{}), produced: map[uint64]int{}}
	if d.assigned = a != nil; d.assigned {
		d.Controller = xhci.NewPassthrough(mem, d.clock, a, t.Logf)
	} else {
		d.Controller = xhci.New(slowMemory{mem, &d.beforeRead}, d.clock)
	}
	d.root = pci.New(pci.Config{MMIO: devices.NewMMIOBus(), INTx: [4]devices.Line{1: &d.line}, Low: pci.Window{Start: 1 << 31, Size: 1 << 20}})
	require.NoError(t, d.root.Add(1, d.Function()))
	require.NoError(t, d.root.Start())
	d.root.ECAM().Write(1<<15+4, []byte{6})
	d.bar = d.Function().BARs[0].Handler
	d.op, d.doorbell, d.runtime = d.get(0)&0xFF, d.get(0x14), d.get(0x18)
	return d
}

func (d *driver) get(off uint64) uint64 {
	p := make([]byte, 4)
	d.bar.Read(off, p)
	return devices.Value(p)
}

func (d *driver) set(off, v uint64) { d.bar.Write(off, le.AppendUint32(nil, uint32(v))) }

func (d *driver) put(at uint64, words ...uint32) {
	p, _ := binary.Append(nil, le, words)
	require.NoError(d.t, d.memory.WriteAt(p, memory.GPA(at)))
}

func (d *driver) bytes(at uint64, n int) []byte {
	p := make([]byte, n)
	require.NoError(d.t, d.memory.ReadAt(p, memory.GPA(at)))
	return p
}

func (d *driver) push(ring uint64, kind uint32, t trb) {
	n := d.produced[ring]
	d.put(ring+uint64(n%ringSize)*16, uint32(t.parameter), uint32(t.parameter>>32), t.status, t.control|kind<<10|uint32(1-n/ringSize%2))
	d.produced[ring]++
	if d.produced[ring]%ringSize == ringSize-1 {
		d.push(ring, 6, trb{parameter: ring, control: 2 | t.control&chain})
	}
}

// take handles the interrupt, if there is one.
func (d *driver) take() (all []trb) {
	if d.assigned {
		d.settle()
	}
	if !d.line.Level() {
		return nil
	}
	d.set(d.runtime+0x20, 3)
	for ; ; d.consumed++ {
		p := d.bytes(events+uint64(d.consumed%16)*16, 16)
		if int(p[12]&1) == d.consumed/16%2 {
			break
		}
		all = append(all, trb{le.Uint64(p), le.Uint32(p[8:]), le.Uint32(p[12:])})
	}
	d.set(d.runtime+0x38, events+uint64(d.consumed%16)*16|8)
	require.False(d.t, d.line.Level())
	return all
}

// command returns its completion code.
func (d *driver) command(kind uint32, parameter uint64, flags uint32) uint32 {
	d.push(commands, kind, trb{parameter: parameter, control: 1<<24 | flags})
	d.set(d.doorbell, 0)
	all := d.take()
	require.NotEmpty(d.t, all)
	return all[len(all)-1].code()
}

// request makes a control transfer, and gives its data and its last event.
func (d *driver) request(kind, request uint8, value uint16, n int) ([]byte, trb) {
	d.push(control, 2, trb{uint64(kind) | uint64(request)<<8 | uint64(value)<<16 | uint64(n)<<48, 8, immediate})
	if n > 0 {
		d.push(control, 3, trb{buffer, uint32(n), 1<<16 | isp})
	}
	d.push(control, 4, trb{control: ioc})
	d.set(d.doorbell+4, 1)
	all := d.take()
	if all[0].code() == 13 {
		n -= int(all[0].status & 0xFF_FFFF)
	}
	return d.bytes(buffer, n), all[len(all)-1]
}

// enumerate starts the controller and configures the tablet.
func enumerate(t testing.TB) *driver {
	return newDriver(t, devtest.NewMemory(64<<10), nil).enumerate()
}

// enumerate does that for a full-speed device at port 1.
func (d *driver) enumerate() *driver {
	t := d.t
	d.set(d.op, 2)
	d.put(table, events, 0, 16)
	d.put(contextArray+8, output)
	for _, r := range [][2]uint64{
		{d.op + 0x30, contextArray}, {d.op + 0x18, commands | 1}, {d.runtime + 0x28, 1}, {d.runtime + 0x38, events},
		{d.runtime + 0x30, table}, {d.runtime + 0x20, 2}, {d.op, 5},
	} {
		d.set(r[0], r[1])
	}
	require.EqualValues(t, 1<<24, d.take()[0].parameter, "port 1 has changed")
	d.set(d.op+0x400, 1<<17|1<<9|1<<4)
	require.Len(t, d.take(), 1)
	require.EqualValues(t, 1<<21|1<<10|1<<9|3, d.get(d.op+0x400), "reset, full speed, enabled")

	require.EqualValues(t, 11, d.command(11, input, 0), "the slot is not enabled")
	require.EqualValues(t, 1, d.command(9, 0, 0))
	d.put(input, 0, 3)
	d.put(input+32, 1<<27|1<<20, 1<<16)
	d.put(input+64, 0, 8<<16|4<<3, control|1)
	require.EqualValues(t, 1, d.command(11, input, 0))
	require.Equal(t, uint32(2<<27|1), le.Uint32(d.bytes(output+12, 4)), "addressed")
	d.put(input, 0, 1|1<<3)
	d.put(input+128, 0, 8<<16|7<<3, reports|1)
	require.EqualValues(t, 1, d.command(12, input, 0))
	require.Equal(t, uint32(3<<27|1), le.Uint32(d.bytes(output+12, 4)), "configured")
	_, done := d.request(0, 9, 1, 0)
	require.EqualValues(t, 1, done.code())
	return d
}

// poll asks for a report, with an event data TRB as Windows does.
func (d *driver) poll() {
	d.push(reports, 1, trb{buffer, 8, chain})
	d.push(reports, 7, trb{parameter: 0xC00C1E, control: ioc})
	d.set(d.doorbell+4, 3)
}

func TestDescriptors(t *testing.T) {
	d := enumerate(t)
	device, _ := d.request(0x80, 6, 0x100, 64)
	require.Len(t, device, 18)
	configuration, _ := d.request(0x80, 6, 0x200, 255)
	require.Len(t, configuration, int(le.Uint16(configuration[2:])))
	layout, _ := d.request(0x81, 6, 0x2200, 255)
	require.Len(t, layout, int(le.Uint16(configuration[25:])))
	name, _ := d.request(0x80, 6, 0x300|uint16(device[15]), 255)
	require.Equal(t, "\x0E\x03T\x00a\x00b\x00l\x00e\x00t\x00", string(name))

	_, stalled := d.request(0x80, 6, 0x600, 10)
	require.EqualValues(t, 6, stalled.code())
	require.EqualValues(t, 2, d.bytes(output+32, 1)[0], "halted")
	require.EqualValues(t, 1, d.command(14, 0, 1<<16))
	n := uint64(d.produced[control])
	require.EqualValues(t, 1, d.command(16, control+n%ringSize*16|(1-n/ringSize%2), 1<<16))
	value, _ := d.request(0x80, 8, 0, 1)
	require.Equal(t, []byte{1}, value)
}

func TestReports(t *testing.T) {
	d := enumerate(t)
	require.False(t, d.Point(1, 1, 0, 0), "nobody reads it yet")
	d.poll()
	require.Empty(t, d.take())
	for _, p := range [][3]uint16{{1, 1, 0}, {0x102, 0x304, 0}, {5, 5, 1}, {6, 6, 0}} {
		require.True(t, d.Point(p[0], p[1], uint8(p[2]), 0))
	}
	require.Empty(t, d.take(), "the VM's time stands still")

	other := newDriver(t, d.memory, nil)
	other.produced, other.consumed = d.produced, d.consumed
	devtest.RoundTrip(t, d, other)
	devtest.Golden(t, "testdata/xhci.state", d, other)
	other.clock.Advance(0)
	for _, want := range [][]byte{{0, 2, 1, 4, 3, 0}, {1, 5, 0, 5, 0, 0}, {0, 6, 0, 6, 0, 0}} {
		all := other.take()
		require.Len(t, all, 1)
		require.Equal(t, []uint64{0xC00C1E, 13<<24 | 6}, []uint64{all[0].parameter, uint64(all[0].status)})
		require.Equal(t, want, other.bytes(buffer, 6))
		other.poll()
	}
	require.EqualValues(t, 1, other.command(15, 0, 3<<16))
	require.False(t, other.Point(1, 1, 0, 0), "the driver has stopped the endpoint")
}

func TestPointWhileTheControllerWaitsForMemory(t *testing.T) {
	d := enumerate(t)
	d.poll()
	require.True(t, d.Point(1, 1, 1, 0))
	d.beforeRead = func() {
		d.beforeRead = nil
		require.True(t, d.Point(2, 2, 0, 0))
	}
	d.clock.Advance(0)
	require.Len(t, d.take(), 1)
	d.poll()
	require.Equal(t, []byte{0, 2, 0, 2, 0, 0}, d.bytes(buffer, 6))
}

func TestEndlessRingsAreAnError(t *testing.T) {
	for name, ring := range map[string][]uint32{
		"links":     {control, 0, 0, 6<<10 | 1},
		"chain":     {0, 0, 0, 1<<10 | chain | 1, control, 0, 0, 6<<10 | 1},
		"transfers": {0, 0, 0, 8<<10 | 1, control, 0, 0, 6<<10 | 1},
		"events":    {0, 0, 0, 8<<10 | ioc | 1, control, 0, 0, 6<<10 | 1},
		"no RAM":    {0, 1, 0, 6<<10 | 1},
	} {
		d := enumerate(t)
		require.EqualValues(t, 1, d.command(15, 0, 1<<16))
		require.EqualValues(t, 1, d.command(16, control|1, 1<<16))
		d.put(control, ring...)
		d.set(d.doorbell+4, 1)
		require.NotZero(t, d.get(d.op+4)&(1<<12), name)
	}
}

func FuzzRings(f *testing.F) {
	f.Add([]byte{0x82, 0, 0x20, 0, 0, 0, 0, 0x82, 4, 0x20, 3, 0, 0, 0, 0xC0, 1, 0, 0}, []byte{12: 1, 13: 0x44, 15: 1})
	f.Fuzz(func(t *testing.T, accesses, trbs []byte) {
		d := enumerate(t)
		for _, ring := range []uint64{commands, control, reports} {
			_ = d.memory.WriteAt(trbs, memory.GPA(ring+uint64(d.produced[ring]%ringSize)*16))
		}
		devtest.Hammer(accesses, []devtest.Region{{Handler: d.bar, Size: 0x4000}}, func(n uint8) {
			d.Point(uint16(n), 0, n, int8(n))
			d.clock.Advance(time.Millisecond)
		})
		d.Reset()
		require.False(t, d.line.Level())
	})
}
