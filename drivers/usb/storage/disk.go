package storage

import (
	"fmt"
	"slices"

	"ringo/storage/block"
)

// Disk is a logical unit of a device.
type Disk struct {
	Port      string // as usb.Device.Where
	device    *device
	lun       uint8
	info      block.Info
	removable bool // its medium can be changed

	// Protected by the device's lock.
	closed   bool
	inFlight int

	// The worker's.
	used    bool  // a command has succeeded since the probe
	removed error // its medium has been
}

var (
	_ block.Settler = (*Disk)(nil)
)

// job is a request with its disk.
type job struct {
	disk *Disk
	*block.Request
}

// Info implements block.Disk.
func (k *Disk) Info() block.Info { return k.info }

// Submit implements block.Disk.
func (k *Disk) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		if err := k.enqueue(r, false); err != nil {
			r.Finish(k.named(err), false)
		}
	}
}

func (k *Disk) named(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("USB port %s LUN %d: %w", k.Port, k.lun, err)
}

// enqueue adds a request to the device's queue: at the end, or with priority behind the others
// that have it.
func (k *Disk) enqueue(r *block.Request, closing bool) error {
	d := k.device
	d.mu.Lock()
	defer d.mu.Unlock()
	switch {
	case d.dead != nil:
		return d.dead
	case k.closed && !closing:
		return block.ErrGone
	case r.Op == block.Discard || r.Op == block.WriteZeroes:
		return block.ErrUnsupported
	}
	if err := k.info.Check(r); err != nil {
		return err
	}
	at := len(d.queue)
	if r.Priority {
		for at = 0; at < len(d.queue) && d.queue[at].Priority; {
			at++
		}
	}
	d.queue = slices.Insert(d.queue, at, job{k, r})
	k.inFlight++
	select {
	case d.work <- struct{}{}:
	default:
	}
	return nil
}

// Abort implements block.Disk. A request that the device is executing ends with its current
// command.
func (k *Disk) Abort(mine func(*block.Request) bool) {
	d := k.device
	d.mu.Lock()
	defer d.mu.Unlock()
	if j := d.current; j.disk == k && mine(j.Request) {
		d.aborted.Store(true)
	}
	var aborted []job
	d.queue = slices.DeleteFunc(d.queue, func(j job) bool {
		is := j.disk == k && mine(j.Request)
		if is {
			aborted = append(aborted, j)
		}
		return is
	})
	if len(aborted) > 0 {
		go d.finishAll(aborted, block.ErrAborted)
	}
}

// Settle implements block.Settler.
func (k *Disk) Settle() {
	d := k.device
	d.mu.Lock()
	defer d.mu.Unlock()
	for k.inFlight > 0 {
		d.finished.Wait()
	}
}

// NextData implements block.Disk. It knows no holes.
func (k *Disk) NextData(at uint64) (start, length uint64) { return block.AllData(k, at) }

// OnResize implements block.Disk. The size is fixed.
func (k *Disk) OnResize(func()) {}

// Close implements block.Disk. It flushes the device's cache, since power may go next.
func (k *Disk) Close() error {
	k.device.mu.Lock()
	was := k.closed
	k.closed = true
	k.device.mu.Unlock()
	if was {
		return nil
	}
	done := make(signal)
	flush := &block.Request{Op: block.Flush, Done: done}
	if !k.info.ReadOnly && k.enqueue(flush, true) == nil {
		<-done
	}
	k.Settle()
	return flush.Err
}

// signal is closed when its request completes.
type signal chan struct{}

// Complete implements block.Completer.
func (s signal) Complete(*block.Request, bool) { close(s) }
