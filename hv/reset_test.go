package hv

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/x86"
	"ringo/x86/asm"
)

func TestResetsSlowDown(t *testing.T) {
	var n resets
	var got []time.Duration
	for range quickResets + 8 {
		got = append(got, n.next(time.Second))
	}
	s := time.Second
	require.Equal(t, []time.Duration{0, 0, 0, 0, 0, s, 2 * s, 4 * s, 8 * s, 16 * s, 32 * s, 60 * s, 60 * s}, got)
	for range 100 {
		require.Positive(t, n.next(0))
	}
	require.Zero(t, n.next(calmRun), "a run that lasted counts as a new beginning")
}

// TestResetStorm: a guest that resets itself again and again has to wait, its
// loading is charged to it, and whoever owns it does not have to wait.
func TestResetStorm(t *testing.T) {
	v := newTestVM(t, nil, resetsItself)
	waits := func() { // the guest is not loaded, and will not be for a second
		t.Helper()
		require.Eventually(t, func() bool { return v.host.logged("it is loaded in ") }, time.Minute, time.Millisecond)
		v.host.forget()
	}
	require.NoError(t, v.Start())
	waits()
	require.EqualValues(t, quickResets+1, v.board.runs.Load())
	require.Positive(t, v.host.fake.Charged.Load())
	require.Equal(t, StateRunning, v.State())
	require.ErrorContains(t, v.PowerButton(), "not loaded yet")

	require.NoError(t, v.Reset(), "at once")
	waits()
	require.NoError(t, v.Pause(t.Context()))
	require.Equal(t, StatePaused, v.State())
	require.NoError(t, v.Resume())
	waits()
	b := v.board
	require.NoError(t, v.Stop())
	require.False(t, b.reload.Stop(), "the reset that was due is not any more")
	require.Empty(t, v.stopped)
	v.close(t)
}

// TestWaysToReset: each way in which systems restart a PC restarts the VM.
func TestWaysToReset(t *testing.T) {
	out := func(port uint16, v uint8) func(*asm.Asm) {
		return func(a *asm.Asm) {
			a.Mov(asm.DX, asm.Imm(port))
			a.Mov(asm.AL, asm.Imm(v))
			a.Out(asm.DX, asm.AL)
		}
	}
	for name, code := range map[string]func(*asm.Asm){
		"acpi, pci":  out(layout.ResetPort, layout.ResetValue),
		"pci, warm":  out(layout.ResetPort, 0x0E),
		"kbd":        out(0x64, 0xFE),
		"fast reset": out(0x92, 1),
		"triple fault": func(a *asm.Asm) {
			a.Lidt(asm.At("idt"))
			a.Raw(0xCC)
			a.Label("idt")
			a.Data16(0, 0, 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			v := newTestVM(t, nil, code)
			require.NoError(t, v.Start())
			v.resets(t)
			v.close(t)
		})
	}
}

// TestResetVector: a guest that goes back to real mode and jumps to the BIOS
// restarts.
func TestResetVector(t *testing.T) {
	v := newTestVM(t, nil, forever)
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(t.Context()))
	cpu := v.board.cpus[0]
	const groups = x86.GroupCR | x86.GroupIP | x86.GroupSeg
	s := cpu.store(groups)
	s.CR0 &^= x86.CR0PE
	s.Seg[x86.CS] = x86.Segment{Selector: 0xF000, Base: 0xF0000, Limit: 0xFFFF, Attr: x86.AttrCode}
	s.RIP = 0xFFF0
	cpu.load(groups)
	require.NoError(t, v.Resume())
	v.resets(t)
	v.close(t)
}

// resets waits until the guest has reset its machine.
func (v *testVM) resets(t *testing.T) {
	t.Helper()
	require.Eventually(t, func() bool { return v.host.logged("the guest asked for a reset") }, time.Minute, time.Millisecond,
		"it is %s; log %q", v.State(), v.host.lines())
}

// TestNoBIOS: a guest in real mode that calls the BIOS learns that it has no such
// function, and a timer interrupt there ends.
func TestNoBIOS(t *testing.T) {
	const code, stack, result = 0x7000, 0x6000, 0x500
	a := asm.New(asm.Bits16, code)
	a.Int(8)
	a.Xor(asm.BX, asm.BX) // clears carry
	a.Mov(asm.AX, asm.Imm(0xE820))
	a.Int(0x15)
	a.Raw(0x9C, 0x5B) // PUSHF, POP BX
	a.Mov(asm.Abs(result), asm.AX)
	a.Mov(asm.Abs(result+2), asm.BX)
	a.Raw(0xEA, 0xF0, 0xFF, 0x00, 0xF0) // JMP F000:FFF0
	p, err := a.Bytes()
	require.NoError(t, err)

	v := newTestVM(t, nil, forever)
	require.NoError(t, v.Start())
	require.NoError(t, v.Pause(t.Context()))
	require.NoError(t, v.board.space.WriteAt(p, code))
	cpu := v.board.cpus[0]
	const groups = x86.GroupCR | x86.GroupIP | x86.GroupSeg | x86.GroupGPR | x86.GroupTable
	s := cpu.store(groups)
	s.Init()
	s.Seg[x86.CS] = x86.Segment{Limit: 0xFFFF, Attr: x86.AttrCode}
	s.RIP, s.GPR[x86.RSP] = code, stack
	cpu.load(groups)
	require.NoError(t, v.Resume())
	v.resets(t)
	require.NoError(t, v.Pause(t.Context()))
	var got [4]byte
	require.NoError(t, v.board.space.ReadAt(got[:], result))
	require.Equal(t, []byte{0x20, 0x86}, got[:2], "AH has the error")
	require.Equal(t, byte(1), got[2]&1, "carry")
	v.close(t)
}
