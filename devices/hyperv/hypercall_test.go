package hyperv_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/devices/hyperv"
	"ringo/snapshot"
	"ringo/vcpu"
	"ringo/vcpu/apic"
	"ringo/x86"
)

func enlightened(t *testing.T, mem *devtest.Memory, vmcall bool) (g *guest, flushed *[]uint64) {
	flushed = new([]uint64)
	return newGuestWith(t, mem, 2, &hyperv.Enlightened{VMCALL: vmcall, FlushTLBs: func(set uint64) { *flushed = append(*flushed, set) }}), flushed
}

func TestHypercalls(t *testing.T) {
	const input, fast, all = 0x3000, 1 << 16, ^uint64(0)
	for name, c := range map[string]struct {
		control, at uint64
		words       [3]uint64
		result      uint64
		flushed     []uint64
		interrupts  int
	}{
		"flush a space":           {2, input, [3]uint64{0, 0, 2}, 0, []uint64{2}, 0},
		"flush all processors":    {2, input, [3]uint64{0, 1, 2}, 0, []uint64{all}, 0},
		"flush an empty set":      {2, input, [3]uint64{}, 0, []uint64{all}, 0},
		"flush a list":            {3 | 7<<32 | 2<<48, input, [3]uint64{0, 0, 1}, 7 << 32, []uint64{1}, 0},
		"a list without entries":  {3, input, [3]uint64{}, 3, nil, 0},
		"a count for a space":     {2 | 1<<32, input, [3]uint64{}, 3, nil, 0},
		"a flush in registers":    {2 | fast, 0, [3]uint64{}, 3, nil, 0},
		"misaligned input":        {2, input + 4, [3]uint64{}, 4, nil, 0},
		"input across a page":     {2, input - 8, [3]uint64{}, 3, nil, 0},
		"input beyond RAM":        {2, 1 << 40, [3]uint64{}, 3, nil, 0},
		"an IPI in memory":        {0xB, input, [3]uint64{0x41, all}, 0, nil, 2},
		"an IPI in registers":     {0xB | fast, 0x41, [3]uint64{1: 2}, 0, nil, 1},
		"an IPI of an exception":  {0xB | fast, 13, [3]uint64{1: 2}, 5, nil, 0},
		"a spin wait":             {8 | fast, 100, [3]uint64{}, 0, nil, 0},
		"a call that is not here": {0x5C, input, [3]uint64{}, 2, nil, 0},
	} {
		for _, mode64 := range []bool{true, false} {
			g, flushed := enlightened(t, devtest.NewMemory(64<<10), false)
			require.NoError(t, g.memory.WriteAt(le.AppendUint64(le.AppendUint64(le.AppendUint64(nil, c.words[0]), c.words[1]), c.words[2]), input))
			gpr := [x86.NumGPR]uint64{x86.RCX: c.control, x86.RDX: c.at, x86.R8: c.words[1]}
			if !mode64 {
				gpr = [x86.NumGPR]uint64{
					x86.RDX: c.control >> 32, x86.RAX: c.control, x86.RBX: c.at >> 32, x86.RCX: c.at, x86.RDI: c.words[1] >> 32, x86.RSI: c.words[1],
				}
			}
			g.Hypercall(&gpr, mode64)
			if !mode64 {
				gpr[x86.RAX] |= gpr[x86.RDX] << 32
			}
			require.Equal(t, c.result, gpr[x86.RAX], name)
			require.Equal(t, c.flushed, *flushed, name)
			require.Len(t, g.interrupts, c.interrupts, name)
		}
	}
}

func TestEnlightenmentsMigrateToTheOtherVendor(t *testing.T) {
	const assist, autoEOI = 0x73, 1 << 17
	mem := devtest.NewMemory(64 << 10)
	from, _ := enlightened(t, mem, false)
	require.NoError(t, from.Resume())
	require.EqualValues(t, vcpu.HyperVAPIC, from.areas[0].HyperV.Load())
	from.set(guestID, 1)
	from.set(hypercall, 0x1001)
	from.set(assist, 0x5001)
	from.set(sint2, autoEOI|0x41)
	require.Equal(t, "\x0F\x01\xD9\xC3", string(from.bytes(0x1004, 4)))
	require.NoError(t, from.Pause(t.Context()))
	e := snapshot.NewEncoder(from.Schema())
	require.NoError(t, from.Save(e))
	saved, err := e.Payload()
	require.NoError(t, err)

	to, _ := enlightened(t, mem, true)
	require.NoError(t, to.Restore(from.Schema(), snapshot.NewDecoder(from.Schema(), saved)))
	require.NoError(t, to.Resume())
	require.Equal(t, "\x0F\x01\xC1\xC3", string(to.bytes(0x1004, 4)))
	a := to.areas[1]
	require.EqualValues(t, vcpu.HyperVAPIC|vcpu.HyperVCalls, a.HyperV.Load())
	require.EqualValues(t, 0x5001, a.EOIFlag())
	require.EqualValues(t, 1, a.HasAutoEOI)

	to.Reset()
	require.EqualValues(t, vcpu.HyperVAPIC, a.HyperV.Load())
	require.Zero(t, a.EOIFlag())
	require.Zero(t, a.HasAutoEOI)
}

func TestAutomaticEOI(t *testing.T) {
	const vector, autoEOI = 0x41, 1 << 17
	g := running(t)
	g.set(sint2, autoEOI|vector)
	a := g.areas[1]
	for range 2 { // the second would wait for the first one's EOI
		apic.SetIRR(a, vector, false)
		v, ok := apic.TakeSole(a)
		if !ok {
			v, ok = apic.Pending(a)
			apic.Accept(a, v)
		}
		require.True(t, ok)
		require.EqualValues(t, vector, v)
		require.Zero(t, apic.InService(a))
	}
	g.set(sint2, vector)
	apic.Accept(a, vector)
	require.EqualValues(t, vector, apic.InService(a))
}
