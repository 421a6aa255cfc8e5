package hv

import (
	"bytes"
	"context"
	"encoding/binary"
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/hv/msr"
	"ringo/hv/state"
	"ringo/vcpu"
	"ringo/x86"
)

// loose is a source of register values: small, large, and at the edges.
type loose struct{ *rand.Rand }

func (r loose) value() uint64 {
	v := r.Uint64()
	switch r.IntN(5) {
	case 0:
		return v >> r.IntN(64)
	case 1:
		return uint64(1) << r.IntN(64)
	case 2:
		return ^uint64(0) << r.IntN(64)
	case 3:
		return []uint64{0, 1<<47 - 1, 1 << 47, 0xFFFF_8000_0000_0000, 1<<56 - 1, 1 << 56, 1 << 63}[r.IntN(7)]
	}
	return v
}

// state is one that a guest may leave in a processor. Some let it write to MSRs,
// MXCSR and XCR0 what others refuse.
func (r loose) state(c *cpu) *x86.State {
	s := new(x86.State)
	for _, w := range state.Words(s) {
		*w = r.value()
	}
	s.XSS, s.TSC = 0, 0 // nobody has one; the TSC is written as an MSR
	for i := range s.Seg {
		s.Seg[i] = x86.Segment{Selector: uint16(r.value()), Attr: uint32(r.value()), Limit: uint32(r.value()), Base: r.value()}
	}
	s.GDTR.Limit, s.IDTR.Limit, s.CPL = uint16(r.value()), uint16(r.value()), uint8(r.IntN(4))
	s.Interrupt = x86.Interruptibility{STIShadow: r.IntN(2) > 0, MovSSShadow: r.IntN(2) > 0, NMIBlocked: r.IntN(2) > 0}
	s.Activity = x86.Activity(r.IntN(int(x86.ActivityShutdown) + 1))
	for i := range s.XSAVE {
		s.XSAVE[i] = byte(r.Uint32())
	}
	clear(s.XSAVE[x86.XSaveHeader:x86.XSaveLegacy])
	binary.LittleEndian.PutUint64(s.XSAVE[x86.XSaveHeader:], r.value()&x86.XSaveFits)
	return s
}

// event is one whose delivery an exit may have cut short.
func (r loose) event() vcpu.Event {
	switch r.IntN(6) {
	case 0:
		return vcpu.Event{Type: vcpu.EventException, Vector: x86.VectorPF, HasError: true, ErrorCode: r.Uint32N(32), CR2: r.value()}
	case 1:
		return vcpu.Event{Type: vcpu.EventException, Vector: uint8(r.IntN(x86.NumExceptions))}
	case 2:
		return vcpu.Event{Type: vcpu.EventInterrupt, Vector: uint8(r.Uint32())}
	case 3:
		return vcpu.Event{Type: vcpu.EventSoftInt, Vector: uint8(r.Uint32()), Len: 2}
	case 4:
		return vcpu.Event{Type: vcpu.EventSoftException, Vector: x86.VectorBP, Len: 1}
	}
	return vcpu.Event{}
}

// number is an MSR that exists, mostly.
func (r loose) number() uint32 {
	if r.IntN(3) == 0 {
		return x86.MSRx2APICBase + r.Uint32N(0x40)
	}
	return msr.Registers[r.IntN(len(msr.Registers))].Number
}

// disturb does to a paused vCPU what a guest can do while it runs.
func (r loose) disturb(t *testing.T, c *cpu) {
	require.NoError(t, c.lapic.Resume())
	require.NoError(t, c.v.Load(x86.GroupAll&^x86.GroupTSC, r.state(c)))
	for range r.IntN(100) {
		switch r.IntN(4) {
		case 0:
			c.lapic.Store(uint64(r.IntN(0x40))<<4, 4, r.value())
		case 1:
			c.writeRegister(x86.MSRAPICBase, x86.APICBaseDefault|uint64(r.IntN(8))<<8)
		default:
			c.writeRegister(r.number(), r.value())
		}
	}
	if ev := r.event(); ev.Type != vcpu.EventNone {
		require.NoError(t, c.v.Inject(ev))
	}
	require.NoError(t, c.lapic.Pause(t.Context()))
}

// TestWhatIsSavedIsRestored: whatever guests have in their vCPUs, a VM takes back
// what Save writes, and then saves the same.
func TestWhatIsSavedIsRestored(t *testing.T) {
	two := func(c *Config) { c.VCPUs = 2 }
	v, w := newTestVM(t, two, forever), newTestVM(t, two, forever)
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(context.Background()))
	for seed := range uint64(200) {
		r := loose{rand.New(rand.NewPCG(seed, 0))}
		for _, c := range v.board.cpus {
			r.disturb(t, c)
		}
		var first, second bytes.Buffer
		require.NoError(t, v.Save(&first, SaveOptions{}), "seed %d", seed)
		require.NoError(t, w.Restore(bytes.NewReader(first.Bytes())), "seed %d", seed)
		require.NoError(t, w.Save(&second, SaveOptions{}), "seed %d", seed)
		names, payloads := sections(t, first.Bytes())
		_, again := sections(t, second.Bytes())
		for i := range payloads {
			require.True(t, bytes.Equal(payloads[i], again[i]), "seed %d: %s differs", seed, names[i])
		}
		require.NoError(t, w.Stop())
	}
	v.close(t)
	w.close(t)
}

// TestFiveLevelPaging: a guest whose CPUID has LA57 may write addresses of 57 bits to
// its registers, whatever CR4 says, and keeps them when it moves.
func TestFiveLevelPaging(t *testing.T) {
	const kernel = 0xFF11_0000_0000_0000
	registers := []uint32{
		x86.MSRLSTAR, x86.MSRCSTAR, x86.MSRKernelGSBase, x86.MSRFSBase, x86.MSRGSBase, x86.MSRSysenterESP, x86.MSRSysenterEIP,
	}
	five := func(h *testHost) {
		h.CPUID = func(leaf, sub uint32) (a, b, c, d uint32) {
			a, b, c, d = hostCPUID(leaf, sub)
			if leaf == x86.CPUIDFeatures && sub == 0 {
				c |= x86.CPUID7ECXLA57
			}
			return a, b, c, d
		}
	}
	v := newTestVM(t, nil, forever)
	five(v.host)
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(t.Context()))
	for _, n := range registers {
		require.Equal(t, msr.OK, v.board.cpus[0].writeRegister(n, kernel), msr.Name(n))
		require.Equal(t, msr.Fault, v.board.cpus[0].writeRegister(n, 1<<56), msr.Name(n))
	}
	w, err := moveTo(t, v, five)
	require.NoError(t, err)
	for _, n := range registers {
		got, r := w.board.cpus[0].readRegister(n)
		require.Equal(t, msr.OK, r)
		require.EqualValues(t, uint64(kernel), got, msr.Name(n))
	}
	v.close(t)
	w.close(t)
}
