package layer

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/disktest"
)

// held is a disk that completes when it is told to.
type held struct {
	info  block.Info
	list  []*block.Request
	calls int
}

func (h *held) Info() block.Info { return h.info }
func (h *held) Close() error     { return nil }
func (h *held) Submit(_ int, batch []*block.Request) {
	h.calls++
	h.list = append(h.list, batch...)
}

func (h *held) Abort(func(*block.Request) bool)           {}
func (h *held) NextData(at uint64) (start, length uint64) { return block.AllData(h, at) }
func (h *held) OnResize(func())                           {}

// results counts completions.
type results []error

func (c *results) Complete(r *block.Request, _ bool) { *c = append(*c, r.Err) }

func TestJob(t *testing.T) {
	var gate Gate
	var done results
	a, z := &held{}, &held{}
	data := []byte("0123456789abcdef")
	r := &block.Request{Op: block.Read, Length: 16, Pieces: [][]byte{data[:3], data[3:3], data[3:9], data[9:]}, Done: &done}
	b := Begin(&gate, 0)
	j := b.Job(r)
	j.To(a, 100, 4)
	j.To(a, 104, 4) // goes on where the last part ends
	j.Zeroes(2)
	j.To(a, 110, 2)
	j.To(z, 112, 4)
	require.EqualValues(t, 16, j.Done())
	b.Add(j)
	b.End()

	require.Equal(t, "01234567\x00\x00abcdef", string(data))
	require.Len(t, a.list, 2)
	require.Equal(t, 1, a.calls)
	require.EqualValues(t, 8, a.list[0].Length)
	require.Equal(t, [][]byte{data[:3], data[3:4], data[4:8]}, a.list[0].Pieces)
	require.Equal(t, [][]byte{data[12:]}, z.list[0].Pieces)

	a.list[1].Finish(block.ErrMedium, false)
	a.list[0].Finish(nil, true)
	require.Empty(t, done)
	z.list[0].Finish(block.ErrGone, false)
	require.Equal(t, results{block.ErrMedium}, done, "the first error counts")
	gate.Wait()
}

func TestGateWaitsForWhoWasIn(t *testing.T) {
	var gate Gate
	for range 3 {
		epoch := gate.enter()
		waited := make(chan struct{})
		go func() {
			gate.Wait()
			close(waited)
		}()
		for gate.epoch.Load()&1 == epoch {
			time.Sleep(time.Millisecond)
		}
		later := gate.enter() // is not waited for
		select {
		case <-waited:
			t.Fatal("the gate did not wait")
		case <-time.After(5 * time.Millisecond):
		}
		gate.leave(epoch)
		<-waited
		gate.leave(later)
	}
}

func TestWorker(t *testing.T) {
	var order []uint64
	w := NewWorker(func(r *block.Request) error {
		order = append(order, r.Tag)
		return nil
	}, nil)
	done := make(chan struct{}, 100)
	for i := range uint64(100) {
		w.Add(&block.Request{Tag: i, Done: ring(done)})
	}
	require.True(t, w.Close())
	require.False(t, w.Close())
	require.Len(t, done, 100)
	require.IsIncreasing(t, order)
	late := &block.Request{Done: ring(done)}
	<-done
	w.Add(late)
	require.ErrorIs(t, late.Err, block.ErrGone)
}

// TestWorkerPanics: each request completes once, and nobody waits for the job that was begun.
func TestWorkerPanics(t *testing.T) {
	var g Gate
	var w *Worker
	calls, failures := 0, 0
	w = NewWorker(func(*block.Request) error {
		calls++
		w.Forward(&g, func(*Job, *block.Request) bool { panic("a fault") })
		return nil
	}, func() { failures++ })
	done := make(chan struct{}, 10)
	list := []*block.Request{{Done: ring(done)}, {Done: ring(done)}}
	for _, r := range list {
		w.Add(r)
	}
	w.Close()
	g.Wait()
	require.Equal(t, []int{2, 1, 1}, []int{len(done), calls, failures})
	for _, err := range []error{list[0].Err, list[1].Err, w.Err()} {
		require.ErrorIs(t, err, block.ErrGone)
		require.ErrorContains(t, err, "a fault")
	}
}

type ring chan struct{}

func (c ring) Complete(*block.Request, bool) { c <- struct{}{} }

// instant completes at once.
type instant struct{ held }

func (i *instant) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		r.Finish(nil, false)
	}
}

func (i *instant) Abort(func(*block.Request) bool)           {}
func (i *instant) NextData(at uint64) (start, length uint64) { return block.AllData(i, at) }
func (i *instant) OnResize(func())                           {}

func TestNoAllocations(t *testing.T) {
	if disktest.Race {
		t.Skip("the race detector allocates")
	}
	var gate Gate
	d := &instant{}
	r := &block.Request{Op: block.Write, Length: 8192, Pieces: [][]byte{make([]byte, 4000), make([]byte, 4192)}, Done: disktest.Nobody{}}
	require.Less(t, testing.AllocsPerRun(1000, func() {
		b := Begin(&gate, 0)
		j := b.Job(r)
		j.To(d, 0, 4096)
		j.To(d, 1<<20, 4096)
		b.Add(j)
		b.End()
	}), 0.1)
}
