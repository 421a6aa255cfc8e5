package vmx

import (
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"ringo/x86"
)

// TestSpecCtrlLists: the processor exchanges SPEC_CTRL only for a guest that wants what the
// host does not have, or that changes it often.
func TestSpecCtrlLists(t *testing.T) {
	require.Zero(t, unsafe.Offsetof(vcpuMem{}.guestSpec)%16, "SDM volume 3C, section 25.7.2")
	require.Equal(t, unsafe.Offsetof(vcpuMem{}.guestSpec)+16, unsafe.Offsetof(vcpuMem{}.hostSpec))
	const ibrs, stibp, ssbd = x86.SpecCtrlIBRS, x86.SpecCtrlSTIBP, x86.SpecCtrlSSBD
	fresh := func() *vcpuMem {
		c := &vcpuMem{}
		c.specMask = ibrs | stibp | ssbd
		c.hostSpec.value = ibrs | x86.SpecCtrlBHIDisS
		c.specPlain = ibrs | x86.SpecCtrlBHIDisS
		c.bitmapPA = 0x10000
		return c
	}
	c := fresh()
	for range 3 {
		c.setSpecCtrl(ibrs)
	}
	require.Zero(t, c.specOn, "the host has that")
	require.EqualValues(t, ibrs, c.guestSpecCtrl())
	require.EqualValues(t, 0x10000, c.msrBitmap())
	c.setSpecCtrl(ibrs | ssbd)
	require.EqualValues(t, 1, c.specOn)
	require.EqualValues(t, 1, c.specDue)
	require.EqualValues(t, ibrs|ssbd, c.guestSpec.value)
	require.EqualValues(t, 0x12000, c.msrBitmap())
	c.modeIn = modeX2APIC
	require.EqualValues(t, 0x13000, c.msrBitmap())
	c.guestSpec.value = stibp // the processor has stored what the guest wrote
	require.EqualValues(t, stibp, c.guestSpecCtrl())
	c.setSpecCtrl(x86.SpecCtrlBHIDisS | ibrs)
	require.EqualValues(t, ibrs, c.guestSpec.value, "VM entry would fail with a bit that the processor may lack")

	c = fresh()
	for i := range uint64(specMany + 1) {
		require.Zero(t, c.specOn)
		c.setSpecCtrl((i + 1) & 1)
	}
	require.EqualValues(t, 1, c.specOn, "a kernel that changes it in each system call")

	c = fresh()
	c.specPlain = 0 // IBRS is written behind each exit only
	c.setSpecCtrl(ibrs)
	require.EqualValues(t, 1, c.specOn)

	c = fresh()
	c.specMask = 0
	c.setSpecCtrl(7)
	require.Zero(t, c.specOn, "the processor has no such register")
}

// TestSpeculationBitmaps: what the processor has of the commands goes to it, and SPEC_CTRL
// for those that have their own.
func TestSpeculationBitmaps(t *testing.T) {
	r := newRig(t)
	defer func(b *Backend) { b.bitmap = 0 }(r.b)
	r.b.bitmap = 0
	r.b.cpu.ibpb, r.b.cpu.flushCmd = true, true
	pa, err := r.b.msrBitmap()
	require.NoError(t, err)
	p := unsafe.Slice((*byte)(frames().Pointer(pa)), 4*bitmapSize)
	for i := range 4 {
		m := p[i*bitmapSize:]
		exits := func(n uint32) [2]bool {
			at, bit, ok := bitmapPosition(n)
			require.True(t, ok)
			return [2]bool{m[at]&bit != 0, m[at+bitmapWrite]&bit != 0}
		}
		require.Equal(t, [2]bool{true, false}, exits(x86.MSRPredCmd))
		require.Equal(t, [2]bool{true, false}, exits(x86.MSRFlushCmd))
		require.Equal(t, [2]bool{true, true}, exits(x86.MSRArchCapabilities))
		require.Equal(t, [2]bool{i < 2, i < 2}, exits(x86.MSRSpecCtrl))
		require.Equal(t, i&1 == 0, exits(x86.MSRx2APICBase + 8)[0], "the task priority")
	}
}
