package svm

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/vcpu"
	"ringo/x86"
)

const pagedCR0 = x86.CR0PE | x86.CR0PG | x86.CR0ET

// requireCR0 checks what the guest has in CR0, that the processor keeps its caches, and
// that accesses are intercepted exactly while the two differ.
func requireCR0(t *testing.T, r *rig, want uint64) {
	t.Helper()
	var s x86.State
	storeCR(r.c, &s)
	require.Equal(t, want, s.CR0)
	require.Equal(t, want&^(x86.CR0CD|x86.CR0NW), r.c.vmcb.Save.CR0)
	ctl, differs := &r.c.vmcb.Control, want != r.c.vmcb.Save.CR0
	require.Equal(t, differs, ctl.InterceptCRRead&InterceptCR0Read != 0)
	require.Equal(t, differs, ctl.InterceptCRWrite&InterceptCR0Write != 0)
	require.NotZero(t, ctl.InterceptMisc1&InterceptCR0SelWrite)
}

func TestCachesStayOnAfterReset(t *testing.T) {
	r := newRig(t, 0)
	for _, on := range []bool{true, false} { // it shares a field with the intercept of CR0
		r.c.interceptCR8(on)
		requireCR0(t, r, x86.CR0CD|x86.CR0NW|x86.CR0ET)
	}
}

func TestWriteCR0(t *testing.T) {
	for name, c := range map[string]struct {
		from, v     uint64
		toGo, flush bool
	}{
		"caches off":     {from: pagedCR0, v: pagedCR0 | x86.CR0CD},
		"caches on":      {from: pagedCR0 | x86.CR0CD | x86.CR0NW, v: pagedCR0},
		"write protect":  {from: pagedCR0, v: pagedCR0 | x86.CR0WP, flush: true},
		"protected mode": {from: x86.CR0ET, v: x86.CR0CD | x86.CR0ET | x86.CR0PE},
		"NW without CD":  {from: pagedCR0, v: pagedCR0 | x86.CR0NW, toGo: true},
		"PG without PE":  {from: pagedCR0, v: pagedCR0 &^ x86.CR0PE, toGo: true},
		"paging off":     {from: pagedCR0, v: pagedCR0 &^ x86.CR0PG, toGo: true},
		"upper half":     {from: pagedCR0, v: pagedCR0 | 1<<32, toGo: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t, x86.CPUID8000000AEDXNRIPS|x86.CPUID8000000AEDXDecodeAssists)
			r.long(0x1000)
			r.c.setCR0(c.from)
			r.c.area.GPR[x86.R9], r.c.asid.asid = c.v, 7
			code := ExitCR0SelWr
			if c.from&x86.CR0CD != 0 {
				code = ExitCRWrite
			}
			_, stop := r.left(code, func(ctl *ControlArea) { ctl.ExitInfo1, ctl.NRIP = crMOV|x86.R9, 0x1004 })
			require.Equal(t, c.toGo, stop)
			if !c.toGo {
				requireCR0(t, r, c.v)
				require.EqualValues(t, 0x1004, r.c.vmcb.Save.RIP)
				require.Equal(t, c.flush, r.c.asid.asid == 0)
				return
			}
			requireCR0(t, r, c.from)
			var e vcpu.Exit
			fill(r.c, &e)
			require.True(t, e.Kind == vcpu.KindCR && e.Write && e.CR == 0, "%+v", e)
		})
	}
}

func TestLMSWIsNoMOV(t *testing.T) {
	_, ok := crSource([]byte{0x0F, 0x01, 0x35, 0x0F, 0x22, 0xC0, 0x00}) // LMSW [0xC0220F]
	require.False(t, ok)
}

func TestRepeatedWriteOfCR0StaysInTheLoopWithoutDecodeAssists(t *testing.T) {
	const at, plain = 0x1000, x86.CR0ET
	r := newRig(t, 0)
	code := r.ram(t)[at:]
	copy(code, []byte{0x0F, 0x22, 0xC3}) // MOV CR0, EBX
	s := &r.c.vmcb.Save
	s.CS.Base = 0
	r.c.setCR0(plain)
	write := func(v uint64) (inLoop bool) {
		s.RIP, r.c.area.GPR[x86.RBX], r.c.asid.asid = at, v, 7
		if _, toGo := r.left(ExitCR0SelWr, nil); !toGo {
			return true
		}
		var e vcpu.Exit
		fill(r.c, &e)
		r.v.resolve(&e)
		return false
	}
	require.False(t, write(plain|x86.CR0WP))
	for _, v := range []uint64{plain, plain | x86.CR0WP | x86.CR0CD} {
		require.True(t, write(v))
		requireCR0(t, r, v)
		require.EqualValues(t, at+3, s.RIP)
		require.Zero(t, r.c.asid.asid)
	}
	copy(code, []byte{0x0F, 0x01, 0xF3}) // LMSW BX
	require.False(t, write(plain), "the cached instruction is stale")
	require.False(t, write(plain), "the cached instruction is no MOV")
}
