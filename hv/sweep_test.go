package hv

import (
	"runtime"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/hv/hvtest"
	"ringo/memory"
	"ringo/memory/memorytest"
	"ringo/x86/asm"
)

// watchedTable tells of each edit of a stage-2 table.
type watchedTable struct {
	memory.Stage2
	onEdit *atomic.Pointer[func()]
}

func (w watchedTable) edit() {
	if f := w.onEdit.Load(); f != nil {
		(*f)()
	}
}

func (w watchedTable) Unmap(g memory.GPA, n uint64) error {
	w.edit()
	return w.Stage2.Unmap(g, n)
}

func (w watchedTable) Protect(g memory.GPA, n uint64, p memory.Prot) error {
	w.edit()
	return w.Stage2.Protect(g, n, p)
}

// watchedBackend is the fake one with such tables.
type watchedBackend struct {
	*hvtest.Fake
	onEdit atomic.Pointer[func()]
}

func (b *watchedBackend) NewStage2(a memory.PageAllocator) (memory.Stage2, error) {
	s, err := b.Fake.NewStage2(a)
	return watchedTable{s, &b.onEdit}, err
}

// largeVM is a running VM whose guest is halted and has touched all its memory.
type largeVM struct {
	*VM
	backend *watchedBackend
}

// highRAM is where the RAM above the hole for devices begins.
const highRAM = 4 << 30

func newLargeVM(t testing.TB, gib uint64) largeVM {
	arena, err := memorytest.NewArena(64<<20 + gib<<22)
	require.NoError(t, err)
	frames := &aliasedFrames{Arena: arena}
	backend := &watchedBackend{Fake: hvtest.NewFake(frames)}
	h := &Host{Backend: backend, Frames: frames, TSCHz: hvtest.FakeTSCHz, TSC: backend.TSC, CPUID: hostCPUID, Log: t.Logf}
	vm, err := New(h, Config{Name: "large", Memory: gib << 30, VCPUs: 1, Kernel: kernel(t, func(a *asm.Asm) {
		a.Label("sleep")
		a.Hlt()
		a.Jmp("sleep")
	})})
	require.NoError(t, err)
	require.NoError(t, vm.Start())
	require.NoError(t, vm.Pause(t.Context()))
	frames.shared, err = arena.Alloc(memory.Page2M)
	require.NoError(t, err)
	*(*byte)(arena.Pointer(frames.shared)) = 1
	for _, s := range vm.board.space.Slots() {
		require.NoError(t, vm.board.space.Populate(s.GPA, s.Size))
	}
	require.NoError(t, vm.Resume())
	t.Cleanup(func() {
		require.NoError(t, vm.Close())
		arena.Free(frames.shared, memory.Page2M)
		require.Zero(t, arena.InUse())
		require.NoError(t, arena.Close())
	})
	return largeVM{vm, backend}
}

// startMigration begins a migration that skips the first round, which only reads.
func (v largeVM) startMigration(t testing.TB) *MigrationSource {
	d, err := v.StartMigration(nil)
	require.NoError(t, err)
	d.preCopy.rounds = 1
	return d
}

// protectedChunks counts the 2 MiB of high RAM that are mapped without the right to write.
func (v largeVM) protectedChunks() (n int) {
	for _, s := range v.board.space.Slots() {
		for g := s.GPA; g >= highRAM && g < s.GPA+memory.GPA(s.Size); g += 2 << 20 {
			if m, ok := v.board.stage2.Lookup(g); ok && m.Prot&memory.Write == 0 {
				n++
			}
		}
	}
	return n
}

// TestPauseDoesNotGrowWithMemory: a frozen VM's table is edited only for the pages that are
// dirty, and the write protection goes when it runs again.
func TestPauseDoesNotGrowWithMemory(t *testing.T) {
	for _, gib := range []uint64{5, 20} {
		v := newLargeVM(t, gib)
		d := v.startMigration(t)
		require.NotZero(t, v.protectedChunks())
		require.NoError(t, d.Freeze(t.Context()))
		_, err := d.Copy(&recorded{}) // what the guest itself has written
		require.NoError(t, err)
		for i := range memory.GPA(3) {
			require.NoError(t, v.board.space.Fault(highRAM+i<<28, memory.Write))
		}
		var paused atomic.Int64
		v.backend.onEdit.Store(new(func() {
			if v.State() == StatePaused {
				paused.Add(1)
			}
		}))
		_, err = d.Copy(&recorded{})
		require.NoError(t, err)
		_, err = d.State()
		require.NoError(t, err)
		require.NoError(t, d.Abort())
		require.Equal(t, StateRunning, v.State())
		require.EqualValues(t, 3, paused.Load(), "edits with %d GiB", gib)
		<-d.preCopy.sweep.done
		require.Zero(t, v.protectedChunks())
	}
}

// stalledSweep cancels a migration. The sweep that follows stands at its first edit until
// somebody wants to stop it.
func stalledSweep(t *testing.T, v largeVM) *sweep {
	d := v.startMigration(t)
	reached, known := make(chan struct{}), make(chan *sweep, 1)
	v.backend.onEdit.Store(new(func() {
		v.backend.onEdit.Store(nil)
		close(reached)
		for s := <-known; !s.stopped.Load(); {
			runtime.Gosched()
		}
	}))
	require.NoError(t, d.Abort())
	<-reached
	known <- d.preCopy.sweep
	return d.preCopy.sweep
}

func TestStopDuringSweep(t *testing.T) {
	v := newLargeVM(t, 5)
	s := stalledSweep(t, v)
	require.NoError(t, v.Pause(t.Context()), "it holds up no operation")
	require.NoError(t, v.Resume())
	require.NoError(t, v.Stop())
	<-s.done
}

func TestDepartDuringSweep(t *testing.T) {
	v := newLargeVM(t, 5)
	stalledSweep(t, v)
	const early, late = highRAM, highRAM + 1<<29
	require.NoError(t, v.board.space.Fault(early, memory.Write))
	d := v.startMigration(t)
	m, _ := v.board.stage2.Lookup(early)
	require.Zero(t, m.Prot&memory.Write, "the new log protects it again")
	require.NoError(t, v.board.space.Fault(late, memory.Write))
	var to recorded
	_, err := d.Copy(&to)
	require.NoError(t, err)
	require.Contains(t, to.calls, "memory 4831838208 4096 1")
	require.NoError(t, d.Abort())
	<-d.preCopy.sweep.done
	require.Zero(t, v.protectedChunks(), "also what the first sweep has left")
}

func TestPanicInSweepEndsOnlyTheVM(t *testing.T) {
	v := newTestVM(t, nil, forever)
	require.NoError(t, v.Start())
	v.board.startSweep(nil)
	require.Equal(t, CauseHost, v.wait(t).Cause)
	require.NoError(t, v.VM.Close())
}
