package hv

import (
	"bytes"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory"
)

// counted is the page in which counter counts.
const counted = 0x20_0000

// switchOver freezes v and activates w, which lacks the dirty pages: the counter's page and extra pages behind it.
func switchOver(t *testing.T, v, w *testVM, extra []byte) (*MigrationSource, *Remainder, *Missing) {
	require.NoError(t, v.Start())
	printsMore(t, v)
	d, err := v.StartMigration(nil)
	require.NoError(t, err)
	a, err := w.ReceiveMigration()
	require.NoError(t, err)
	_, err = d.Copy(a)
	require.NoError(t, err)
	r := d.StartPostCopy()
	require.NoError(t, v.board.space.WriteAt(extra, counted+0x10_0000))
	printsMore(t, v)
	n, err := d.Copy(a)
	require.NoError(t, err)
	require.Zero(t, n, "memory is no longer copied")

	require.NoError(t, d.Freeze(t.Context()))
	_, err = d.Copy(a)
	require.NoError(t, err)
	state, err := d.State()
	require.NoError(t, err)
	m, err := a.StartPostCopy(r.Ranges())
	require.NoError(t, err)
	require.EqualValues(t, len(extra)+4096, m.Left())
	require.NoError(t, a.State(state))
	require.NoError(t, a.Activate(true))
	return d, r, m
}

func fetch(t *testing.T, r *Remainder, m *Missing, list []memory.Range) {
	for _, x := range list {
		p := make([]byte, x.Size)
		require.NoError(t, r.ReadAt(p, x.GPA))
		require.NoError(t, m.Supply(x.GPA, p))
	}
}

func TestPostCopy(t *testing.T) {
	extra := bytes.Repeat([]byte("post"), 1<<17)
	v, w := newTestVM(t, nil, counter), newTestVM(t, nil, counter)
	defer v.close(t)
	defer w.close(t)
	d, r, m := switchOver(t, v, w, extra)
	require.NoError(t, r.Commit())
	require.Error(t, d.Abort())

	<-m.Demand()
	require.Equal(t, []memory.Range{{GPA: counted, Size: 4096}}, m.Wanted(1<<20))
	fetch(t, r, m, m.Wanted(1<<20))
	printsMore(t, w)
	inOrder(t, w.printed(), inOrder(t, v.printed(), 0))
	require.NoError(t, w.Pause(t.Context()))
	require.ErrorIs(t, w.Save(io.Discard, SaveOptions{Memory: true}), ErrMoving)
	require.NoError(t, w.Resume())

	for m.Left() != 0 {
		fetch(t, r, m, m.Next(12<<10))
	}
	m.Finish()
	require.Eventually(t, func() bool {
		mapping, _ := w.board.stage2.Lookup(counted)
		return mapping.Size == memory.Page2M
	}, time.Minute, time.Millisecond)
	got := make([]byte, len(extra))
	require.NoError(t, w.board.space.ReadAt(got, counted+0x10_0000))
	require.True(t, bytes.Equal(extra, got))
	printsMore(t, w)
	inOrder(t, w.printed(), inOrder(t, v.printed(), 0))
}

func TestResumedSourceGivesNoPages(t *testing.T) {
	v, w := newTestVM(t, nil, counter), newTestVM(t, nil, counter)
	defer v.close(t)
	defer w.close(t)
	d, r, m := switchOver(t, v, w, nil)
	require.NoError(t, d.Abort())
	err := r.ReadAt(make([]byte, 4096), counted)
	require.ErrorIs(t, err, ErrState)
	m.Lose(err)
	require.Contains(t, (<-w.stopped).String(), "the source of its post-copy migration is gone: 4 KiB of its memory have not arrived")
	// A guest that was frozen between its load and its OUT prints that byte without the missing page.
	require.LessOrEqual(t, len(w.printed()), 1)
}

func TestCancelEndsAnArrivalThatWaitsForFrames(t *testing.T) {
	w, p := newDynamicVM(t, counter)
	a, err := w.ReceiveMigration()
	require.NoError(t, err)
	require.True(t, a.MayWait())
	p.parts.Frames.SetLimit(0)
	written := make(chan error)
	go func() { written <- a.Memory(counted, []byte{1}) }()
	p.awaitStall(t)
	require.NoError(t, a.Cancel())
	require.Error(t, <-written)
}
