package hv

import (
	"bytes"
	"context"
	"encoding/binary"
	"math/bits"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv/cpuid"
	"ringo/hv/hvtest"
	"ringo/x86"
	"ringo/x86/asm"
)

// clockAt is where the guest of onTSC has its paravirtual clock.
const clockAt = 0x230000

// onTSC makes a VM that is paused, on a host whose TSC counts as if at hz.
func onTSC(t *testing.T, hz uint64) *testVM {
	v := newTestVM(t, nil, forever)
	v.host.TSCHz = hz
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(context.Background()))
	require.True(t, v.board.machine.Clock().WriteMSR(0, x86.MSRKVMSystemTimeNew, clockAt|1))
	return v
}

// moveTo saves a VM and restores it on a host with the TSC of the fake backend.
func moveTo(t *testing.T, v *testVM, change func(*testHost)) (*testVM, error) {
	var stream bytes.Buffer
	require.NoError(t, v.Save(&stream, SaveOptions{Memory: true}))
	w := newTestVM(t, nil, forever)
	change(w.host)
	return w, w.Restore(&stream)
}

// TestTSCFollows: a guest keeps the frequency of its TSC, its value, and what
// CPUID and the paravirtual clock say of it, on a host that can scale.
func TestTSCFollows(t *testing.T) {
	const guestHz = hvtest.FakeTSCHz / 4 * 3
	v := onTSC(t, guestHz)
	atSave := v.board.cpus[0].area.GuestTSC(v.board.tsc())
	w, err := moveTo(t, v, func(*testHost) {})
	require.NoError(t, err)
	v.close(t)

	c := w.board.cpus[0]
	require.Equal(t, atSave, c.area.GuestTSC(w.board.tsc()), "it stands still on the way")
	ticks := c.area.GuestTSC(w.board.tsc()+1_000_000) - atSave
	require.InDelta(t, 750_000, ticks, 1)
	times := cpuid.Lookup(c.area.CPUID[:c.area.NumCPUID], x86.CPUIDHypervisorTimes, 0)
	require.EqualValues(t, guestHz/1000, times.EAX)

	require.NoError(t, w.Resume())
	require.NoError(t, w.Pause(context.Background()))
	now := c.area.GuestTSC(w.board.tsc())
	require.Greater(t, now, atSave)
	var info [32]byte
	require.NoError(t, w.board.space.ReadAt(info[:], clockAt))
	mul := binary.LittleEndian.Uint32(info[24:])
	ns := float64(uint64(mul)) / (1 << 32) * 1000
	if shift := int8(info[28]); shift > 0 {
		ns *= float64(int(1) << shift)
	}
	require.InDelta(t, 1000*1e9/float64(guestHz), ns, 0.01, "ns in 1000 ticks")

	again, err := moveTo(t, w, func(h *testHost) { h.TSCHz = guestHz })
	require.NoError(t, err, "home again, where nothing has to be scaled")
	require.Zero(t, again.board.backVM.Area().TSCRatio)
	require.Equal(t, now, again.board.cpus[0].area.GuestTSC(again.board.tsc()))
	w.close(t)
	again.close(t)
}

// TestTSCOfItsOwn: RDTSC, TSC_ADJUST and a reset agree on the scaled counter.
func TestTSCOfItsOwn(t *testing.T) {
	v := onTSC(t, hvtest.FakeTSCHz/2)
	w, err := moveTo(t, v, func(*testHost) {})
	require.NoError(t, err)
	v.close(t)
	c := w.board.cpus[0]
	require.NotZero(t, w.board.backVM.Area().TSCRatio)
	before, adjust := c.area.GuestTSC(w.board.tsc()), c.area.TSCAdjust
	require.True(t, c.moveTSC(1<<40))
	require.Equal(t, before+1<<40, c.area.GuestTSC(w.board.tsc()))
	require.Equal(t, adjust+1<<40, c.area.TSCAdjust)
	w.board.setTSC(5)
	require.EqualValues(t, 5, c.area.GuestTSC(w.board.tsc()))
	w.close(t)
}

// TestTSCStays: nothing is scaled for the noise of a measurement. A host that
// cannot scale, or not that far, refuses a guest that depends on the rate.
func TestTSCStays(t *testing.T) {
	for name, c := range map[string]struct {
		from   uint64
		change func(*testHost)
		fails  bool
	}{
		"noise":           {hvtest.FakeTSCHz + hvtest.FakeTSCHz/tscTolerance, func(*testHost) {}, false},
		"cannot":          {hvtest.FakeTSCHz * 2, func(h *testHost) { h.fake.NoTSCScaling = true }, true},
		"too far":         {hvtest.FakeTSCHz * 300, func(*testHost) {}, true},
		"noise, no means": {hvtest.FakeTSCHz, func(h *testHost) { h.fake.NoTSCScaling = true }, false},
	} {
		t.Run(name, func(t *testing.T) {
			v := onTSC(t, c.from)
			require.True(t, v.board.machine.Clock().WriteMSR(0, x86.MSRKVMSystemTimeNew, 0), "no paravirtual clock")
			w, err := moveTo(t, v, c.change)
			v.close(t)
			if c.fails {
				require.ErrorIs(t, err, ErrConfig)
				require.ErrorContains(t, err, "there is no TSC scaling")
			} else {
				require.NoError(t, err)
				require.Zero(t, w.board.backVM.Area().TSCRatio)
				require.EqualValues(t, hvtest.FakeTSCHz, w.board.tscHz)
			}
			w.close(t)
		})
	}
}

// guestClock is what the guest reads from its paravirtual clock when its TSC
// stands at a value.
func (v *testVM) guestClock(t *testing.T, tsc uint64) time.Duration {
	t.Helper()
	var info [32]byte
	require.NoError(t, v.board.space.ReadAt(info[:], clockAt))
	ticks := tsc - binary.LittleEndian.Uint64(info[8:])
	if shift := int8(info[28]); shift < 0 {
		ticks >>= -shift
	} else {
		ticks <<= shift
	}
	hi, lo := bits.Mul64(ticks, uint64(binary.LittleEndian.Uint32(info[24:])))
	return time.Duration(binary.LittleEndian.Uint64(info[16:]) + hi<<32 + lo>>32)
}

// armed makes the guest that arms its APIC timer for a second.
func armed(a *asm.Asm) {
	for _, w := range [][2]int64{{0xF0, 0x1FF}, {0x320, 0x40}, {0x3E0, 0xB}, {0x380, 1_000_000_000}} {
		a.Mov(asm.EAX, asm.Imm(w[1]))
		a.Mov(asm.Abs(0xFEE00000+w[0]).Dword(), asm.EAX)
	}
	print(a, "armed")
	forever(a)
}

// TestOneTime: on a host that is away for 10 ms whenever the VM's owner looks
// at the TSC, the guest's TSC, its paravirtual clock and its APIC timer stop and
// go on together, from the first start through pauses and moves.
func TestOneTime(t *testing.T) {
	slow := func(h *testHost) {
		var away atomic.Uint64
		h.TSC = func() uint64 { return h.fake.TSC() + away.Add(10_000_000) }
	}
	v := newTestVM(t, nil, armed)
	slow(v.host)
	require.NoError(t, v.Start())
	require.Eventually(t, func() bool { return v.printed() == "armed" }, time.Minute, time.Millisecond)
	require.NoError(t, v.Pause(context.Background()))
	require.True(t, v.board.machine.Clock().WriteMSR(0, x86.MSRKVMSystemTimeNew, clockAt|1))

	// Where the guest sees the timer fire, and how far its clock is from its TSC.
	due := func(v *testVM) (tsc uint64, ahead time.Duration) {
		a := v.board.cpus[0].area
		now := a.GuestTSC(v.board.tsc())
		require.NotZero(t, a.TimerTSC)
		return now + a.TimerTSC - v.board.tsc(), v.guestClock(t, now) - time.Duration(now)
	}
	tsc, ahead := due(v)
	require.Zero(t, ahead, "both were 0 at the first instruction, and a tick is a nanosecond")
	for range 3 {
		require.NoError(t, v.Resume())
		require.NoError(t, v.Pause(context.Background()))
		w, err := moveTo(t, v, slow)
		require.NoError(t, err)
		v.close(t)
		v = w
	}
	require.NoError(t, v.Resume())
	require.NoError(t, v.Pause(context.Background()))
	later, ahead := due(v)
	require.Equal(t, tsc, later)
	require.Zero(t, ahead)
	v.close(t)
}

// TestPauseAndClocks: after a pause of an hour the guest's clocks are an hour further
// and its APIC timer has fired, or they go on where they stood, as the VM's owner
// wants it.
func TestPauseAndClocks(t *testing.T) {
	for name, still := range map[string]bool{"catch up": false, "stand still": true} {
		t.Run(name, func(t *testing.T) {
			var later atomic.Uint64 // ticks of the host's TSC, which are nanoseconds
			v := newTestVM(t, func(c *Config) { c.StandStill = still }, armed)
			v.host.TSC = func() uint64 { return v.host.fake.TSC() + later.Load() }
			require.NoError(t, v.Start())
			require.Eventually(t, func() bool { return v.printed() == "armed" }, time.Minute, time.Millisecond)
			require.NoError(t, v.Pause(t.Context()))
			require.True(t, v.board.machine.Clock().WriteMSR(0, x86.MSRKVMSystemTimeNew, clockAt|1))
			area := v.board.cpus[0].area
			before := area.GuestTSC(v.board.tsc())

			later.Store(uint64(time.Hour))
			require.NoError(t, v.Resume())
			require.NoError(t, v.Pause(t.Context()))
			now := area.GuestTSC(v.board.tsc())
			gone := time.Duration(now - before)
			if still {
				require.Less(t, gone, time.Hour/2)
			} else {
				require.GreaterOrEqual(t, gone, time.Hour)
				require.Zero(t, area.TimerTSC, "it was due in the pause")
			}
			require.InDelta(t, now, v.guestClock(t, now), float64(time.Microsecond), "the paravirtual clock goes with the TSC")
			v.close(t)
		})
	}
}
