package code

import (
	"testing"
	"testing/synctest"
	"time"
	"unsafe"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/memory/npt"
	"ringo/x86"
	"ringo/x86/insn"
)

// slowPointer calls between after a lookup and before the read.
type slowPointer struct {
	*memorytest.Arena
	between func()
}

func (p slowPointer) Pointer(a memory.HPA) unsafe.Pointer {
	p.between()
	return p.Arena.Pointer(a)
}

func TestDiscardWaitsForAFetch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		arena := memorytest.NewArenaOver(arenaBytes)
		s2, err := npt.New(arena, npt.Options{})
		require.NoError(t, err)
		s, err := memory.NewSpace(arena, s2, []memory.Slot{{Name: "ram", Size: x86.PageSize2M}}, 0)
		require.NoError(t, err)
		require.NoError(t, s.WriteAt([]byte(cpuid), 0x9000))
		discarded := make(chan error, 1)
		f := NewFetcher(s2, slowPointer{arena, func() {
			go func() { discarded <- s.Discard(0, x86.PageSize2M) }()
			time.Sleep(time.Millisecond)
			assert.NotZero(t, s.Used(), "the frame is still the guest's")
		}}, 40)
		n := f.Length(new(Cache), &Source{RIP: 0x9000, CR0: x86.CR0PE, Size: insn.Mode32})
		require.EqualValues(t, 2, n)
		require.NoError(t, <-discarded)
		require.Zero(t, s.Used())
	})
}
