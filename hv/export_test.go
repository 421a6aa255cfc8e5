package hv

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/memory"
	"ringo/memory/pagingtest"
	"ringo/x86/asm"
)

// IdleVM is a VM whose guest halts, for the tests that need hv/migrate.
type IdleVM struct {
	*VM
	Paging *pagingtest.Backing // nil unless it is dynamic
	host   *testHost
}

// NewIdleVM makes one that is off.
func NewIdleVM(t testing.TB, size uint64, dynamic bool, changes ...func(*Config)) IdleVM {
	p := &testPager{}
	v := newTestVM(t, func(c *Config) {
		c.Memory = size
		if dynamic {
			c.Pager = func() (Pager, error) { return p, nil }
		}
		for _, change := range changes {
			change(c)
		}
	}, func(a *asm.Asm) {
		a.Sti()
		a.Label("sleep")
		a.Hlt()
		a.Jmp("sleep")
	})
	t.Cleanup(func() { v.close(t) })
	if dynamic {
		p.parts = pagingtest.New(v.host.arena)
	}
	return IdleVM{v.VM, p.parts, v.host}
}

// Space is the memory of a VM that is on.
func (v IdleVM) Space() *memory.Space { return v.board.space }

// TouchFrames takes the page faults of this process for size bytes of the host's frames.
func (v IdleVM) TouchFrames(t testing.TB, size uint64) {
	for range size / uint64(memory.Page2M) {
		h, err := v.host.arena.Alloc(memory.Page2M)
		require.NoError(t, err)
		defer v.host.arena.Free(h, memory.Page2M)
		for at := memory.HPA(0); at < memory.HPA(memory.Page2M); at += memory.HPA(memory.Page4K) {
			*(*byte)(v.host.arena.Pointer(h + at)) = 1
		}
	}
}
