package relocate

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/pool"
	"ringo/storage/ram"
)

const mib = 1 << 20

func fill(b byte, n int) []byte { return bytes.Repeat([]byte{b}, n) }

func handle(d block.Disk) *block.Handle { return block.NewHandle(d, false, d.Close) }

func start(t require.TestingT, from, to block.Disk) (*block.Handle, *Move) {
	h := handle(from)
	m, err := Start(h, handle(to))
	require.NoError(t, err)
	return h, m
}

func quietly(_, _ uint64) {}

func content(t require.TestingT, d block.Disk) []byte {
	data := make([]byte, d.Info().Size)
	require.NoError(t, block.ReadAt(d, data, 0))
	return data
}

func volume(t require.TestingT, size uint64) (*pool.Pool, block.Disk) {
	below := ram.NewBytes(fill(0xee, 8*mib), false)
	require.NoError(t, pool.Create(below, 0))
	p, err := pool.Open(below)
	require.NoError(t, err)
	require.NoError(t, p.Create("a", size))
	d, err := p.Volume("a")
	require.NoError(t, err)
	return p, d
}

// TestModel moves the disk on and on, also to disks that cannot discard or write zeroes.
func TestModel(t *testing.T) {
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		const size = 300 << 10
		next := func() *block.Handle {
			return handle(faulty.New(fill(0xee, size), faulty.Options{Late: true, Plain: rapid.Bool().Draw(t, "plain")}))
		}
		h := handle(faulty.New(make([]byte, size), faulty.Options{}))
		m, err := Start(h, next())
		require.NoError(t, err)
		return disktest.Subject{Disk: h, Reopen: func() block.Disk {
			require.NoError(t, m.Copy(context.Background(), quietly))
			require.NoError(t, m.Switch())
			m, err = Start(h, next())
			require.NoError(t, err)
			return h
		}}
	})
}

func TestUnderLoad(t *testing.T) {
	for seed := range uint64(5) {
		h, m := start(t, faulty.New(make([]byte, 2*mib), faulty.Options{Late: true, Seed: seed}), faulty.New(fill(0xee, 2*mib), faulty.Options{Late: true, Seed: seed}))
		done := make(chan error)
		go func() {
			err := m.Copy(t.Context(), quietly)
			done <- errors.Join(err, m.Switch())
		}()
		disktest.Stress(t, h, 300)
		require.NoError(t, <-done)
		require.NoError(t, h.Close())
	}
}

func later(f func() error) chan error {
	done := make(chan error, 1)
	go func() { done <- f() }()
	synctest.Wait()
	return done
}

// TestCopyDoesNotOvertakeAWrite: the copy has read a range, and its write is slow.
func TestCopyDoesNotOvertakeAWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		to := faulty.Hung(ram.NewBytes(make([]byte, maxCopy), false))
		to.Hold(func(r *block.Request) bool { return r.Op == block.Write && r.Length == maxCopy })
		h, m := start(t, ram.NewBytes(fill(1, maxCopy), false), to)
		copied := later(func() error { return m.Copy(t.Context(), quietly) })
		written := later(func() error { return block.WriteAt(h, fill(2, 512), 0) })
		require.Equal(t, 1, to.Held())
		to.Release()
		require.NoError(t, errors.Join(<-copied, <-written, m.Switch()))
		require.Equal(t, []byte{2, 1}, content(t, h)[511:513])
	})
}

// TestHungDestination holds up a write until that is aborted, or the move canceled.
func TestHungDestination(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, m := start(t, ram.NewBytes(fill(1, 4*mib), false), faulty.Hung(ram.NewBytes(make([]byte, 4*mib), false)))
		ctx, cancel := context.WithCancel(t.Context())
		copied := later(func() error { return m.Copy(ctx, quietly) })
		write := func() error { return block.WriteAt(h, fill(2, 512), 3*mib) }
		written := later(write)
		h.Abort(func(*block.Request) bool { return true })
		require.ErrorIs(t, <-written, block.ErrAborted)
		written = later(write)
		require.Empty(t, copied)
		cancel()
		require.NoError(t, <-written)
		require.ErrorIs(t, <-copied, context.Canceled)
		require.NoError(t, m.Cancel())
		require.EqualValues(t, 2, content(t, h)[3*mib])
	})
}

func TestFailingDestination(t *testing.T) {
	var to *faulty.Injector
	begin := func() (*block.Handle, *Move) {
		to = &faulty.Injector{Disk: faulty.New(make([]byte, mib), faulty.Options{})}
		return start(t, ram.NewBytes(fill(1, mib), false), to)
	}
	h, m := begin()
	to.Fail(block.ErrMedium)
	require.NoError(t, block.WriteAt(h, fill(2, 512), 0), "only the source counts")
	to.Fail(nil)
	require.ErrorIs(t, m.Copy(t.Context(), quietly), block.ErrMedium)

	h, m = begin()
	require.NoError(t, m.Copy(t.Context(), quietly))
	to.Fail(block.ErrMedium)
	require.ErrorIs(t, block.WriteAt(h, fill(2, 512), 0), block.ErrMedium, "both count")
	require.NoError(t, m.Cancel())
	require.NoError(t, block.WriteAt(h, fill(2, 512), 0))
}

func TestBothSurviveAPowerCut(t *testing.T) {
	from, to := faulty.New(fill(1, mib), faulty.Options{}), faulty.New(fill(0xee, mib), faulty.Options{})
	h, m := start(t, from, to)
	require.NoError(t, m.Copy(t.Context(), quietly))
	for _, b := range []byte{2, 3} {
		for range 10 {
			require.True(t, bytes.Equal(from.Content(), to.AfterCut()) && bytes.Equal(from.Content(), from.AfterCut()))
		}
		require.NoError(t, block.WriteAt(h, fill(b, 300<<10), 512))
		require.NoError(t, block.Sync(h))
	}
}

func TestHolesStayAndOldDataGoes(t *testing.T) {
	_, from := volume(t, 4*mib)
	require.NoError(t, block.WriteAt(from, append(make([]byte, mib), fill(1, 512)...), mib))
	want := content(t, from)
	p, to := volume(t, 4*mib)
	h, m := start(t, from, to)
	require.NoError(t, errors.Join(m.Copy(t.Context(), quietly), m.Switch()))
	require.EqualValues(t, 64<<10, p.Volumes()[0].Used)

	resized := 0
	h.OnResize(func() { resized++ })
	m, err := Start(h, handle(ram.NewBytes(fill(0xee, 5*mib), false)))
	require.NoError(t, err)
	require.NoError(t, errors.Join(m.Copy(t.Context(), quietly), m.Switch()))
	require.True(t, bytes.Equal(append(want, make([]byte, mib)...), content(t, h)))
	require.Equal(t, 1, resized)
	require.False(t, p.Volumes()[0].InUse)
}

func TestCloseEndsTheMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p, to := volume(t, mib)
		h, m := start(t, faulty.Hung(ram.NewBytes(fill(1, mib), false)), to)
		copied := later(func() error { return m.Copy(t.Context(), quietly) })
		require.NoError(t, h.Close())
		require.False(t, p.Volumes()[0].InUse)
		require.ErrorIs(t, <-copied, ErrClosed)
		require.NoError(t, m.Cancel())
	})
}

func TestCheck(t *testing.T) {
	require.ErrorContains(t, Check(block.Info{Size: mib, Sector: 512}, block.Info{Size: mib, Sector: 4096}), "sectors of 512")
	require.ErrorContains(t, Check(block.Info{Size: mib, Sector: 512}, block.Info{Size: 512, Sector: 512}), "only 512")
}
