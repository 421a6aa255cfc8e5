package pool

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// full makes a pool in which volume a has everything.
func full(t *testing.T, d block.Disk) *Pool {
	p := create(t, d)
	all, _ := p.Space()
	require.NoError(t, p.Create("a", all))
	require.NoError(t, p.Create("b", 4096))
	a := use(t, p, "a")
	require.NoError(t, block.WriteAt(a, fill(1, int(all)), 0))
	require.NoError(t, a.Close())
	require.NoError(t, p.Close())
	return p
}

// TestReuseAfterPowerCut gives an extent of a to b and cuts at every write: a
// never reads what b wrote.
func TestReuseAfterPowerCut(t *testing.T) {
	data := make([]byte, small)
	full(t, ram.NewBytes(data, false))
	for cut := 1; ; cut++ {
		d := faulty.New(data, faulty.Options{CutAt: cut, Seed: uint64(cut), Plain: true})
		p, err := Open(d)
		if err == nil {
			err = block.Do(use(t, p, "a"), &block.Request{Op: block.Discard, Offset: 8192, Length: 4096})
		}
		if err == nil {
			err = block.WriteAt(use(t, p, "b"), fill(2, 4096), 0)
		}
		if err == nil {
			require.Greater(t, cut, 5)
			return
		}
		for range 20 {
			p, err := Open(ram.NewBytes(d.AfterCut(), false))
			require.NoError(t, err)
			got := make([]byte, 4096)
			require.NoError(t, block.ReadAt(use(t, p, "a"), got, 8192))
			require.False(t, bytes.Contains(got, []byte{2}), "cut at %d: volume a reads what is b's", cut)
			require.NoError(t, block.ReadAt(use(t, p, "b"), got, 0))
			require.False(t, bytes.Contains(got, []byte{1}), "cut at %d: volume b reads what was a's", cut)
		}
	}
}

// TestReuseWaitsForWrites has a write to an extent still under way while that
// is discarded and another volume wants it.
func TestReuseWaitsForWrites(t *testing.T) {
	hold, held := make(chan struct{}), make(chan struct{})
	slow := fill(3, 4096)
	d := faulty.New(make([]byte, small), faulty.Options{Late: true, Fail: func(r *block.Request) error {
		if r.Op == block.Write && len(r.Pieces) == 1 && &r.Pieces[0][0] == &slow[0] {
			close(held)
			<-hold
		}
		return nil
	}})
	p := full(t, d)
	a, b := use(t, p, "a"), use(t, p, "b")
	wrote, reused := make(chan error, 1), make(chan error, 2)
	go func() { wrote <- block.WriteAt(a, slow, 8192) }()
	<-held
	go func() {
		reused <- block.Do(a, &block.Request{Op: block.Discard, Offset: 8192, Length: 4096})
		reused <- block.WriteAt(b, fill(2, 4096), 0)
	}()
	for deadline := time.Now().Add(100 * time.Millisecond); len(reused) < 2 && time.Now().Before(deadline); {
		time.Sleep(time.Millisecond)
	}
	close(hold)
	require.NoError(t, <-wrote)
	require.NoError(t, <-reused)
	require.NoError(t, <-reused)
	got := make([]byte, 4096)
	require.NoError(t, block.ReadAt(b, got, 0))
	require.Equal(t, fill(2, 4096), got, "a late write to a went to b")
}

// TestChangesWithoutFlush does not let what waits for the journal grow for ever.
func TestChangesWithoutFlush(t *testing.T) {
	p := create(t, ram.NewBytes(make([]byte, 32<<20), false)) // with free extents for all rounds
	require.NoError(t, p.Create("a", 1<<20))
	a := use(t, p, "a")
	data := fill(1, 4096)
	for i := range uint64(5000) {
		require.NoError(t, block.WriteAt(a, data, i%200*4096))
		require.NoError(t, block.Do(a, &block.Request{Op: block.Discard, Offset: i % 200 * 4096, Length: 4096}))
		require.LessOrEqual(t, len(p.meta.pending.blocks), maxPendingBlocks)
	}
}

// TestRestartsDoNotMix has two restarts of the journal cut short one after the
// other, so that each left a part of as many blocks.
func TestRestartsDoNotMix(t *testing.T) {
	data := make([]byte, small)
	p := create(t, ram.NewBytes(data, false))
	require.NoError(t, p.Create("old", 512))
	attempt := func(name string) []byte {
		after := bytes.Clone(data)
		j := p.commits.journal
		j.below = ram.NewBytes(after, false)
		r := new(records)
		r.volume(&volume{id: 1, name: name, size: 512})
		r.blocks = append(r.blocks, nil)
		require.NoError(t, j.restart(r))
		return after
	}
	first, second := attempt("first"), attempt("second")
	for side := range 2 {
		at := p.areaOffset(1-p.commits.journal.area, side)
		copy(data[at:], first[at:at+unit])
		copy(data[at+unit:], second[at+unit:at+2*unit])
	}
	p, err := Open(ram.NewBytes(data, false))
	require.NoError(t, err)
	require.Equal(t, "old", p.Volumes()[0].Name)
}
