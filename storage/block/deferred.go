package block

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
)

// Deferred stands for a disk that is not open yet, and has no unflushed write. It holds requests until Attach or Close.
type Deferred struct {
	info Info
	disk atomic.Pointer[Handle] // nil until Attach

	mu      sync.Mutex // guards the fields below, and the change of disk
	held    []*Request
	closed  bool
	resized func()
}

// NewDeferred returns a disk that has the given properties until Attach.
func NewDeferred(info Info) *Deferred { return &Deferred{info: info} }

// Attach passes the held requests and all later ones to a disk, which may have grown. It closes a disk that it refuses.
func (d *Deferred) Attach(disk *Handle) error {
	info := disk.Info()
	if info.Size < d.info.Size || info.Sector != d.info.Sector || info.ReadOnly && !d.info.ReadOnly {
		err := fmt.Errorf("it was %s, and is %s now", d.info.geometry(), info.geometry())
		return errors.Join(err, disk.Close())
	}
	d.mu.Lock()
	if d.closed {
		d.mu.Unlock()
		return errors.Join(ErrGone, disk.Close())
	}
	held, resized := d.held, d.resized
	d.held = nil
	disk.OnResize(resized)
	d.disk.Store(disk)
	d.mu.Unlock()

	if resized != nil && info.Size != d.info.Size {
		resized()
	}
	if len(held) > 0 {
		disk.Submit(0, held)
	}
	return nil
}

func (i *Info) geometry() string {
	access := "writable"
	if i.ReadOnly {
		access = "read-only"
	}
	return fmt.Sprintf("%s with %d bytes in sectors of %d", access, i.Size, i.Sector)
}

// IsAwaited reports whether neither Attach nor Close has taken effect.
func (d *Deferred) IsAwaited() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.closed && d.disk.Load() == nil
}

// Info implements Disk.
func (d *Deferred) Info() Info {
	info := d.info
	if disk := d.disk.Load(); disk != nil {
		info.Size = disk.Info().Size
	}
	return info
}

// Submit implements Disk. A flush need not wait for Attach, since no write completes before that.
func (d *Deferred) Submit(queue int, batch []*Request) {
	if disk := d.disk.Load(); disk != nil {
		disk.Submit(queue, batch)
		return
	}
	for i, r := range batch {
		switch disk, held, err := d.hold(r); {
		case disk != nil:
			disk.Submit(queue, batch[i:])
			return
		case !held:
			r.Finish(err, false)
		}
	}
}

// hold keeps a request. If it does not, it returns the attached disk, or else the request's result.
func (d *Deferred) hold(r *Request) (attached *Handle, held bool, result error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if disk := d.disk.Load(); disk != nil {
		return disk, false, nil
	}
	if d.closed {
		return nil, false, ErrGone
	}
	if err := d.info.Check(r); err != nil || r.Op == Flush {
		return nil, false, err
	}
	d.held = append(d.held, r)
	return nil, true, nil
}

// Abort implements Disk.
func (d *Deferred) Abort(mine func(*Request) bool) {
	d.finishHeld(mine, ErrAborted)
	if disk := d.disk.Load(); disk != nil {
		disk.Abort(mine)
	}
}

func (d *Deferred) finishHeld(which func(*Request) bool, err error) {
	var taken []*Request
	d.mu.Lock()
	d.held = slices.DeleteFunc(d.held, func(r *Request) bool {
		if !which(r) {
			return false
		}
		taken = append(taken, r)
		return true
	})
	d.mu.Unlock()
	for _, r := range taken {
		r.Finish(err, false)
	}
}

// NextData implements Disk.
func (d *Deferred) NextData(at uint64) (start, length uint64) {
	if disk := d.disk.Load(); disk != nil {
		return disk.NextData(at)
	}
	return AllData(d, at)
}

// OnResize implements Disk.
func (d *Deferred) OnResize(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.resized = f
	if disk := d.disk.Load(); disk != nil {
		disk.OnResize(f)
	}
}

// Close implements Disk. Held requests fail with ErrGone.
func (d *Deferred) Close() error {
	d.mu.Lock()
	d.closed = true
	d.mu.Unlock()
	d.finishHeld(func(*Request) bool { return true }, ErrGone)
	if disk := d.disk.Load(); disk != nil {
		return disk.Close()
	}
	return nil
}
