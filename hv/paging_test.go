package hv

import (
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/boot/layout"
	"ringo/memory"
	"ringo/memory/pagingtest"
	"ringo/vcpu"
	"ringo/x86/asm"
)

// testPager is the Pager of a VM that is started once.
type testPager struct {
	parts  *pagingtest.Backing
	space  *memory.Space
	closed atomic.Bool
}

func (p *testPager) Backing() memory.Backing { return p.parts.Backing() }
func (p *testPager) Close()                  { p.closed.Store(true) }

func (p *testPager) Attach(s *memory.Space) {
	p.space = s
	p.parts.Frames.OnFree(s.Wake)
}

func newDynamicVM(t *testing.T, code func(*asm.Asm)) (*testVM, *testPager) {
	p := &testPager{}
	v := newTestVM(t, func(c *Config) { c.Pager = func() (Pager, error) { return p, nil } }, code)
	p.parts = pagingtest.New(v.host.arena)
	t.Cleanup(func() {
		v.close(t)
		p.parts.Swap.Hold(false)
		require.True(t, p.closed.Load())
		require.NoError(t, p.parts.Empty())
	})
	return v, p
}

// evictAll pauses the VM, and evicts all its pages.
func (p *testPager) evictAll(t *testing.T, v *testVM, to memory.Tier) {
	require.NoError(t, v.Pause(t.Context()))
	require.Eventually(t, func() bool {
		p.space.Reclaimer().Evict(to, 0, 1<<20)
		return p.space.Used() == 0
	}, time.Minute, 10*time.Millisecond)
}

func (p *testPager) awaitStall(t *testing.T) {
	before := p.space.Usage().Stalled
	require.Eventually(t, func() bool { return p.space.Usage().Stalled > before }, time.Minute, time.Millisecond)
}

func TestEvictedVMMigratesWithoutFrames(t *testing.T) {
	for _, to := range []memory.Tier{memory.Compress, memory.SwapResident} {
		v, p := newDynamicVM(t, counter)
		w, _ := newDynamicVM(t, counter)
		require.NoError(t, v.Start())
		printsMore(t, v)
		p.evictAll(t, v, to)
		p.parts.Frames.SetLimit(0)
		require.NoError(t, v.Resume())
		p.awaitStall(t)

		d, err := v.StartMigration(nil)
		require.NoError(t, err)
		require.NotZero(t, d.Size())
		require.False(t, v.SetMemoryTargets(MemoryTargets{}), "the balloon stands still")
		a, err := w.ReceiveMigration()
		require.NoError(t, err)
		send(t, d, a)
		require.LessOrEqual(t, p.space.Used(), pageSize, "the pause may overdraw for the vCPU's fault")
		last := inOrder(t, v.printed(), 0)
		require.NoError(t, a.Activate(true))
		printsMore(t, w)
		inOrder(t, w.printed(), last)
		require.True(t, w.SetMemoryTargets(MemoryTargets{}))
	}
}

func TestStalledSwapHoldsNeitherPauseNorStop(t *testing.T) {
	v, p := newDynamicVM(t, counter)
	require.NoError(t, v.Start())
	printsMore(t, v)
	p.evictAll(t, v, memory.SwapResident)
	p.parts.Swap.Hold(true)
	require.NoError(t, v.Resume())
	p.awaitStall(t)
	area := v.board.cpus[0].area
	require.Eventually(t, func() bool { return area.Parked.Load() != 0 }, time.Minute, time.Millisecond)
	require.NoError(t, v.Pause(t.Context()))
	require.NoError(t, v.Resume())

	v.patience = 50 * time.Millisecond
	reset := make(chan error)
	go func() { reset <- v.Reset() }() // its loader waits for swap
	require.Eventually(t, func() bool { return v.ctl.holderName() == "reset" }, time.Minute, time.Millisecond)
	require.Eventually(t, func() bool { return v.Stop() == nil }, time.Minute, time.Millisecond)
	require.Error(t, <-reset)
}

// The emulator finishes INSB in Go, so the vCPU cannot leave that access for later.
func TestPauseOverdrawsForAnEmulatedAccess(t *testing.T) {
	v, p := newDynamicVM(t, func(a *asm.Asm) {
		a.Mov(asm.DX, asm.Imm(layout.COM1Port))
		a.Mov(asm.EDI, asm.Imm(0x400000))
		a.Ins(8)
		exit(a, 1)
	})
	p.parts.Frames.SetLimit(4 << 20) // the loader fills the first and the last 2 MiB
	require.NoError(t, v.Start())
	p.awaitStall(t)
	require.NoError(t, v.Pause(t.Context()))
	require.NoError(t, v.Resume())
	require.Equal(t, CauseDebugExit, v.wait(t).Cause)
}

func TestLostPageStopsTheVMWithAReport(t *testing.T) {
	v, p := newDynamicVM(t, counter)
	require.NoError(t, v.Start())
	p.evictAll(t, v, memory.SwapResident)
	p.parts.Swap.Hold(true)
	require.NoError(t, v.Resume())
	require.Eventually(t, func() bool { return p.parts.Swap.Complete(0, errors.New("medium error")) }, time.Minute, time.Millisecond)
	r := v.wait(t)
	require.Equal(t, CauseHost, r.Cause)
	require.Contains(t, r.Detail, "the content of the page is lost")
}

// flushWatcher counts the scans that happen while the backend makes or closes its VM.
type flushWatcher struct {
	vcpu.Backend
	pager *testPager
	stray atomic.Int32
}

type watchedVM struct {
	vcpu.VM
	watcher *flushWatcher
}

// reclaim is the node's reclaimer at the worst moment.
func (w *flushWatcher) reclaim() {
	before := w.pager.space.Usage().Active
	w.pager.space.Reclaimer().Scan(false)
	if w.pager.space.Usage().Active != before {
		w.stray.Add(1)
	}
}

func (w *flushWatcher) NewVM(s memory.Stage2) (vcpu.VM, error) {
	if err := w.pager.space.WriteAt([]byte{1}, 0); err != nil {
		return nil, err
	}
	w.reclaim()
	vm, err := w.Backend.NewVM(s)
	return watchedVM{vm, w}, err
}

func (v watchedVM) Close() error {
	v.watcher.reclaim()
	return v.VM.Close()
}

func TestNoReclaimWhileTheVCPUsAreMadeOrClosed(t *testing.T) {
	v, p := newDynamicVM(t, counter)
	w := &flushWatcher{Backend: v.host.Backend, pager: p}
	v.host.Backend = w
	require.NoError(t, v.Start())
	require.NoError(t, v.Stop())
	require.Zero(t, w.stray.Load())
}
