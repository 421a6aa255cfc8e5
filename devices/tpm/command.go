package tpm

import (
	"bytes"
	"runtime"
	"time"
)

// A guest can make the node store its TPM storeBurst times in a row, and then once in storePeriod.
// A Store that has failed is repeated after storePeriod.
const (
	storeBurst  = 64
	storePeriod = 500 * time.Millisecond
)

// run is a command on its goroutine. That runs only while a deferred turn of the VM waits for it,
// so it is charged and paced like the work of other devices, and stands still with the clock.
type run struct {
	resume  chan struct{} // closed to end the goroutine
	yielded chan struct{} // closed when it has ended

	next     State
	response []byte
	err      error
}

func newRun(e Engine, s State, c Command) *run {
	r := &run{resume: make(chan struct{}), yielded: make(chan struct{})}
	wait := func() {
		if _, ok := <-r.resume; !ok {
			runtime.Goexit()
		}
	}
	c.Yield = func() {
		r.yielded <- struct{}{}
		wait()
	}
	go func() {
		defer close(r.yielded)
		wait()
		r.next, r.response, r.err = e.Execute(s, c)
	}()
	return r
}

// advance runs the command until it yields or ends, and reports whether it has ended.
func (r *run) advance() bool {
	r.resume <- struct{}{}
	_, more := <-r.yielded
	return !more
}

func (r *run) abort() {
	close(r.resume)
	<-r.yielded
}

// step is a deferred turn of the command under way.
func (d *Device) step() {
	d.mu.Lock()
	phase := d.phase
	if phase == executing && d.run == nil {
		c := Command{Data: bytes.Clone(d.crb.command()), Now: d.cfg.Clock.Now(), Canceled: d.canceled}
		d.run = newRun(d.cfg.Engine, d.state, c)
	}
	d.mu.Unlock()
	switch {
	case phase == storing:
		d.startStore()
	case phase != executing:
	case d.run.advance():
		d.executed()
	default:
		d.task.Reset(0)
	}
}

func (d *Device) canceled() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.crb.cancel
}

// executed takes the results of the run that has ended.
func (d *Device) executed() {
	r := d.run
	d.run = nil
	if r.err != nil && !d.logged {
		d.logged = true
		d.cfg.Log("its TPM is in failure mode until the next reset, after %v", r.err)
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.unstored = d.unstored || !bytes.Equal(r.next.NV, d.state.NV)
	d.state, d.phase = r.next, finished
	clear(d.crb.buffer[copy(d.crb.buffer[:], r.response):])
	if d.unstored {
		d.phase = storing
		d.task.Reset(0)
	}
}

// startStore calls Store unless one is under way, or the guest has to wait for its turn.
func (d *Device) startStore() {
	id := d.admitStore()
	if id == nil {
		return
	}
	d.cfg.Store(func(err error) {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.store != id { // the command was abandoned
			return
		}
		d.store = nil
		if err == nil {
			d.phase, d.unstored = finished, false
		} else {
			d.task.Reset(storePeriod)
		}
	})
}

func (d *Device) admitStore() *int {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.store != nil || d.phase != storing {
		return nil
	}
	now := d.cfg.Clock.Now()
	if wait := d.repaid - now - (storeBurst-1)*storePeriod; wait > 0 {
		d.task.Reset(wait)
		return nil
	}
	d.repaid, d.store = max(d.repaid, now)+storePeriod, new(int)
	return d.store
}
