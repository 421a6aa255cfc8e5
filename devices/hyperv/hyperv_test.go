package hyperv_test

import (
	"encoding/binary"
	"fmt"
	"math/bits"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/clock/clocktest"
	"ringo/devices/devtest"
	"ringo/devices/hyperv"
	"ringo/memory"
	"ringo/vcpu"
	"ringo/vcpu/apic"
)

var le = binary.LittleEndian

// MSRs of the specification, from 4000_0000H.
const (
	guestID, hypercall, vpIndex, counter, tscPage = 0, 1, 2, 0x20, 0x21
	control, messagePage, eom, sint2              = 0x80, 0x83, 0x84, 0x92
	config0, count0, config1, count1              = 0xB0, 0xB1, 0xB2, 0xB3
	ms                                            = 10_000
)

type guest struct {
	*hyperv.Interface
	t          testing.TB
	clock      *clocktest.Fake
	memory     *devtest.Memory
	areas      []*vcpu.Area
	perNano    uint64
	uptime     int64
	interrupts []apic.Message
	log        []string
}

func newGuest(t testing.TB, mem *devtest.Memory, ghz uint64) *guest {
	return newGuestWith(t, mem, ghz, nil)
}

func newGuestWith(t testing.TB, mem *devtest.Memory, ghz uint64, e *hyperv.Enlightened) *guest {
	g := &guest{t: t, clock: clocktest.NewFake(time.Time{}), memory: mem, areas: []*vcpu.Area{{ID: 0}, {ID: 1}}, perNano: ghz}
	g.Interface = hyperv.New(hyperv.Config{
		Clock: g.clock, Memory: mem, Areas: g.areas, TSC: g.tsc, TSCHz: ghz * 1e9, Uptime: func() int64 { return g.uptime },
		Enlightened: e,
		Deliver: func(m apic.Message) bool {
			g.interrupts = append(g.interrupts, m)
			return true
		},
		Log: func(format string, args ...any) { g.log = append(g.log, fmt.Sprintf(format, args...)) },
	})
	return g
}

func running(t testing.TB) *guest {
	g := newGuest(t, devtest.NewMemory(64<<10), 2)
	require.NoError(t, g.Resume())
	return g
}

func (g *guest) tsc() uint64 { return 1<<40 + uint64(g.clock.Now())*g.perNano }

// get and set act on vCPU 1.
func (g *guest) get(msr uint32) uint64 {
	v, ok := g.ReadMSR(1, 0x4000_0000+msr)
	require.True(g.t, ok)
	return v
}

func (g *guest) set(msr uint32, v uint64) { require.True(g.t, g.WriteMSR(1, 0x4000_0000+msr, v)) }

func (g *guest) bytes(at memory.GPA, n int) []byte {
	p := make([]byte, n)
	require.NoError(g.t, g.memory.ReadAt(p, at))
	return p
}

// byPage is the reference time as a guest computes it; 0 if the page is invalid.
func (g *guest) byPage() uint64 {
	p := g.bytes(0x2000, 24)
	if le.Uint32(p) == 0 {
		return 0
	}
	high, _ := bits.Mul64(g.areas[1].GuestTSC(g.tsc()), le.Uint64(p[8:]))
	return high + le.Uint64(p[16:])
}

func TestHypercallPage(t *testing.T) {
	g := running(t)
	require.EqualValues(t, 1, g.get(vpIndex))
	g.set(hypercall, 0x1001)
	require.EqualValues(t, 0x1000, g.get(hypercall), "the guest has no ID yet")
	g.set(guestID, 0x8100<<48)
	require.False(t, g.WriteMSR(0, 0x4000_0001, 1<<40|1))
	g.set(hypercall, 0x1001)
	require.Contains(t, string(g.bytes(0x1000, 16)), "\xB8\x02\x00\x00\x00\xC3")
	g.set(guestID, 0)
	require.EqualValues(t, 0x1000, g.get(hypercall))
	require.False(t, g.WriteMSR(0, 0x4000_0000+counter, 0))
}

func TestCrashIsLoggedOnce(t *testing.T) {
	g := running(t)
	g.set(0x100, 0x7B)
	g.set(0x104, 4)
	for range 3 {
		g.set(0x105, g.get(0x105))
	}
	require.Equal(t, []string{"the guest reports a crash: stop code 0x7b (0x0, 0x0, 0x0, 0x4)"}, g.log)
}

func TestReferenceTime(t *testing.T) {
	g := running(t)
	g.set(tscPage, 0x2001)
	g.clock.Advance(time.Hour)
	require.InDelta(t, 3_600_000*ms, g.get(counter), 1)
	require.LessOrEqual(t, g.byPage()-g.get(counter), uint64(1))

	g.areas[1].TSCOffset = 1 << 30
	g.TSCMoved(1)
	require.Zero(t, g.byPage(), "the TSCs differ")
	g.areas[0].TSCOffset = 1 << 30
	g.TSCMoved(0)
	before := g.byPage()
	require.LessOrEqual(t, before-g.get(counter), uint64(1))

	g.set(config0, 1<<12|0x40<<4|8)
	g.set(count0, before+5*ms)
	require.NoError(t, g.Pause(t.Context()))
	faster := newGuest(t, g.memory, 3)
	devtest.RoundTrip(t, g, faster)
	devtest.Golden(t, "testdata/hyper-v.state", g, faster)
	require.NoError(t, faster.Resume())
	require.LessOrEqual(t, faster.byPage()-before, uint64(1), "it neither jumps nor goes back")
	faster.clock.Advance(4999 * time.Microsecond)
	require.Empty(t, faster.interrupts)

	require.NoError(t, faster.Pause(t.Context()))
	faster.uptime = int64(2 * time.Hour) // the pause is caught up
	require.NoError(t, faster.Resume())
	faster.clock.Advance(0)
	require.EqualValues(t, 7_200_000*ms, faster.byPage())
	require.Equal(t, []apic.Message{apic.MSI(0xFEE0_1000, 0x40)}, faster.interrupts)
	require.Zero(t, faster.get(config0)&1, "a one-shot timer disables itself")
}

func TestTimerMessages(t *testing.T) {
	const slot = 0x3000 + 2*256
	g := running(t)
	require.False(t, g.WriteMSR(1, 0x4000_0000+sint2, 5), "no such vector")
	g.set(messagePage, 0x3001)
	g.set(control, 1)
	g.set(sint2, 0xD1)
	g.set(count1, ms)
	g.set(config1, 2<<16|2|1)
	g.clock.Advance(3500 * time.Microsecond)
	require.Equal(t, []apic.Message{apic.MSI(0xFEE0_1000, 0xD1)}, g.interrupts)
	m := g.bytes(slot, 40)
	require.Equal(t, []byte{0x10, 0, 0, 0x80, 24, 1}, m[:6], "another one is pending")
	require.Equal(t, []uint64{1, ms}, []uint64{le.Uint64(m[16:]), le.Uint64(m[24:])})

	require.NoError(t, g.memory.WriteAt(make([]byte, 4), slot))
	g.set(eom, 0)
	require.Len(t, g.interrupts, 2)
	m = g.bytes(slot, 40)
	require.Zero(t, m[5])
	require.EqualValues(t, 2*ms, le.Uint64(m[24:]))
	g.set(count1, 0)
	require.Zero(t, g.clock.Armed())
}

func TestTheRateIsBounded(t *testing.T) {
	g := running(t)
	g.set(count0, 1)
	g.set(config0, 1<<12|0x40<<4|2|1)
	g.clock.Advance(10 * time.Millisecond)
	require.InDelta(t, 100, len(g.interrupts), 1)
}

func FuzzMSRs(f *testing.F) {
	f.Add([]byte("\xB1\xFF\xFF\xFF\xFF\xFF\xFF\xFF\xFF\xB0\x03\x10\x00\x00\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, data []byte) {
		g := running(t)
		for ; len(data) >= 9; data = data[9:] {
			g.WriteMSR(0, 0x4000_0000+uint32(data[0]), le.Uint64(data[1:]))
			g.clock.Advance(time.Millisecond)
			require.LessOrEqual(t, len(g.interrupts), 50)
			g.interrupts = nil
		}
		g.Reset()
		require.Zero(t, g.clock.Armed())
	})
}
