package diskio

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci/pcitest"
	"ringo/storage/block"
)

// device has one queue with one slot. Its commands and aborts end when the test says so.
type device struct {
	mu       sync.Mutex
	ended    []error
	sent     int
	aborts   int
	proceed  chan struct{} // lets an abort end
	stopErr  error
	isolated bool
}

func (d *device) change(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func (d *device) Fill(int, *Command) {}
func (d *device) Send(int)           { d.change(func() { d.sent++ }) }
func (d *device) Tell()              {}
func (d *device) Clear()             {}
func (d *device) Gone() bool         { return false }
func (d *device) Failed() bool       { return false }
func (d *device) Stop() error        { return d.stopErr }
func (d *device) Start() error       { return nil }
func (d *device) Isolate()           { d.isolated = true }

func (d *device) Next() (slot int, err error, ok bool) {
	d.change(func() {
		if ok = len(d.ended) > 0; ok {
			err, d.ended = d.ended[0], d.ended[1:]
		}
	})
	return 0, err, ok
}

func (d *device) AbortCommand(int, int) error {
	d.change(func() { d.aborts++ })
	<-d.proceed
	return nil
}

type completer func(*block.Request)

func (f completer) Complete(r *block.Request, _ bool) { f(r) }

// rig is a disk on such a device.
type rig struct {
	*device
	c    *Controller
	disk *Disk
}

func withRig(t *testing.T, test func(*testing.T, rig)) {
	synctest.Test(t, func(t *testing.T) {
		d := &device{proceed: make(chan struct{})}
		c, err := New("test", d, []Ring{d}, Limits{Slots: 1, Bytes: 4096, Segments: 1, Align: 1}, pcitest.New().Mem)
		require.NoError(t, err)
		defer c.Free()
		defer close(d.proceed)
		test(t, rig{d, c, c.NewDisk("test", 0, block.Info{Size: 4096, Sector: 512, Cache: true}, nil)})
	})
}

var errUnderWay = errors.New("under way")

// flush returns where its result will be.
func (x rig) flush() *error {
	result := errUnderWay
	x.disk.Submit(0, []*block.Request{{Op: block.Flush, Done: completer(func(r *block.Request) { result = r.Err })}})
	return &result
}

func (x rig) end(err error) {
	x.change(func() { x.ended = append(x.ended, err) })
	x.c.Serve(0)
}

func (x rig) abort() {
	x.disk.Abort(func(*block.Request) bool { return true })
	synctest.Wait()
}

// TestAbortsDoNotPileUp: commands end by themselves while the device is busy with one abort.
// No abort is sent for them later, when their slot is another's.
func TestAbortsDoNotPileUp(t *testing.T) {
	withRig(t, func(t *testing.T, x rig) {
		for range 100 {
			x.flush()
			x.abort()
			x.end(nil)
		}
		other := x.flush()
		x.proceed <- struct{}{}
		synctest.Wait()
		require.Equal(t, 1, x.aborts)
		x.abort()
		require.Equal(t, 2, x.aborts)
		x.end(ErrAgain)
		require.ErrorIs(t, *other, block.ErrAborted)
	})
}

// TestForeignAbortCostsNoTry: an abort reaches the device when its slot has the next command.
func TestForeignAbortCostsNoTry(t *testing.T) {
	withRig(t, func(t *testing.T, x rig) {
		passing := fmt.Errorf("%w; %w", block.ErrMedium, ErrAgain)
		x.flush()
		x.abort()
		x.end(nil)
		other := x.flush()
		x.proceed <- struct{}{}
		synctest.Wait()
		for range 1 + maxTries {
			require.Equal(t, errUnderWay, *other)
			x.end(passing)
		}
		require.ErrorIs(t, *other, block.ErrMedium)
	})
}

// TestRequestsEndOnlyWithoutDMA: their memory may be another VM's a moment later.
func TestRequestsEndOnlyWithoutDMA(t *testing.T) {
	withRig(t, func(t *testing.T, x rig) {
		require.NoError(t, x.c.Reset())
		require.False(t, x.isolated)
		var isolated bool
		r := &block.Request{Op: block.Flush, Done: completer(func(*block.Request) { isolated = x.isolated })}
		x.disk.Submit(0, []*block.Request{r})
		x.stopErr = errors.New("it goes on")
		require.ErrorIs(t, x.c.Reset(), x.stopErr)
		require.ErrorIs(t, r.Err, block.ErrGone)
		require.True(t, isolated)
	})
}
