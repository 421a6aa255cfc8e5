package storage

import (
	"errors"
	"fmt"
	"math/bits"
	"sync"
	"sync/atomic"
	"time"

	"ringo/drivers/diskio"
	"ringo/drivers/scsi"
	"ringo/drivers/usb"
	"ringo/storage/block"
)

const (
	// maxTries bounds how often a command is sent, and maxResets the transport errors among that.
	maxTries  = 5
	maxResets = 3
	// busyTime is how long a command is repeated for a unit that is not ready.
	busyTime  = 3 * time.Minute
	busyDelay = 100 * time.Millisecond
	// returnTime is how long a device may take to be enumerated again after a port reset.
	returnTime = time.Minute
)

var (
	errUnplugged = fmt.Errorf("%w: %w", block.ErrGone, usb.ErrGone)
	// ErrRevoked ends Set.Drive, and fails the disks, when usb.Device.Revoked is closed.
	ErrRevoked = fmt.Errorf("%w: a VM has the device; %w", block.ErrGone, usb.ErrReset)
	errRemoved = fmt.Errorf("%w: its medium was removed", block.ErrGone)
)

// A device is a mass storage device, for as long as it stays plugged in and belongs to the host. Its worker executes
// the requests of all its disks.
type device struct {
	port      string
	serial    string
	unplugged <-chan struct{}
	revoked   <-chan struct{}
	fatal     map[probeCommand]bool
	disks     []*Disk    // set once, under the lock of the Set
	transport *transport // the worker's; nil during a port reset

	returned chan *transport // after a port reset
	work     chan struct{}
	ended    chan struct{} // closed when the worker has
	aborted  atomic.Bool   // the current request is

	mu       sync.Mutex
	finished sync.Cond // a request has
	queue    []job
	current  job
	dead     error
}

func newDevice(u *usb.Device) *device {
	d := &device{
		port: u.Where, unplugged: u.Unplugged, revoked: u.Revoked, fatal: map[probeCommand]bool{},
		returned: make(chan *transport), work: make(chan struct{}, 1), ended: make(chan struct{}),
	}
	d.finished.L = &d.mu
	return d
}

// run is the worker. It ends when the device is lost.
func (d *device) run() {
	defer close(d.ended)
	for d.dead == nil { // only the worker writes it
		if j, ok := d.take(); ok {
			d.finish(j, d.perform(j))
			continue
		}
		select {
		case <-d.work:
		case <-d.revoked:
			d.lose(ErrRevoked)
		case <-d.unplugged:
			d.lose(errUnplugged)
		}
	}
}

func (d *device) take() (j job, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.queue) == 0 {
		return j, false
	}
	d.current, d.queue[0] = d.queue[0], job{}
	d.queue = d.queue[1:]
	d.aborted.Store(false)
	return d.current, true
}

func (d *device) finish(j job, err error) {
	d.mu.Lock()
	if d.current == j {
		d.current = job{}
	}
	j.disk.inFlight--
	d.finished.Broadcast()
	d.mu.Unlock()
	j.Finish(j.disk.named(err), false)
}

func (d *device) finishAll(jobs []job, err error) {
	for _, j := range jobs {
		d.finish(j, err)
	}
}

// lose fails all requests, now and later.
func (d *device) lose(why error) {
	d.mu.Lock()
	jobs := d.queue
	d.dead, d.queue = why, nil
	d.mu.Unlock()
	d.release(why)
	d.finishAll(jobs, why)
}

// release ends the use of the transport. Package usb then resets the port, if the device is there.
func (d *device) release(why error) {
	if d.transport != nil {
		d.transport.released <- why
		d.transport = nil
	}
}

// perform executes a request, in as many commands as it needs.
func (d *device) perform(j job) error {
	k := j.disk
	if j.Op != block.Flush {
		c := diskio.Command{Op: j.Op, Shift: uint8(bits.TrailingZeros32(k.info.Sector))}
		for data, done := (cursor{pieces: j.Pieces}), uint64(0); done < j.Length; done += c.Length {
			c.Offset, c.Length = j.Offset+done, min(j.Length-done, maxTransfer)
			if err := d.command(k, &c, &data); err != nil {
				return err
			}
		}
	}
	if k.info.Cache && (j.Op == block.Flush || j.Op == block.Write && j.FUA) { // few devices know FUA
		return d.command(k, &diskio.Command{Op: block.Flush}, &cursor{})
	}
	return k.removed
}

// command executes a command until it succeeds or fails for good, and advances data.
func (d *device) command(k *Disk, c *diskio.Command, data *cursor) error {
	cdb, n := scsi.Encode(c), int(c.Length)
	for tries, resets, start := 1, 0, time.Now(); ; {
		switch {
		case d.dead != nil:
			return d.dead
		case k.removed != nil:
			return k.removed
		case d.aborted.Load():
			return block.ErrAborted
		}
		t, rest := d.transport, *data
		t.timeout = commandTimeout
		if c.Op == block.Flush {
			t.timeout = flushTimeout
		}
		if c.Op == block.Write {
			rest.gather(t.data(n))
		}
		_, err := t.execute(k.lun, &cdb, c.Op == block.Read, n)
		switch {
		case err == nil:
			if c.Op == block.Read {
				rest.scatter(t.data(n))
			}
			*data, k.used = rest, true
			return nil
		case errors.Is(err, errTransport):
			resets++
			d.recover(err)
			if resets == maxResets && d.dead == nil {
				return fmt.Errorf("%w: %w", block.ErrMedium, err)
			}
		case k.removable && (errors.Is(err, scsi.ErrNoMedium) || errors.Is(err, scsi.ErrMediumChanged) && k.used): // before its first use, the report is left over from the device's start
			k.removed = errRemoved
		case errors.Is(err, scsi.ErrStopped) && tries < maxTries: // some enclosures spin their disk down
			tries++
			spinUp := scsi.StartUnit()
			if _, err := t.execute(k.lun, &spinUp, false, 0); errors.Is(err, errTransport) {
				d.recover(err)
			}
		case errors.Is(err, diskio.ErrBusy) && time.Since(start) < busyTime:
			time.Sleep(busyDelay)
		case errors.Is(err, diskio.ErrAgain) && tries < maxTries:
			tries++
		default:
			return err
		}
	}
}

// recover resets the port after a transport error. Like Linux, it does not try the class's reset
// request first, which many devices mishandle.
func (d *device) recover(err error) {
	if errors.Is(err, usb.ErrGone) {
		d.lose(errUnplugged)
		return
	}
	// Only the first reset does not count as a failure, so package usb gives up on a device that fails after each.
	for late, why := time.After(returnTime), fmt.Errorf("%w; %w", err, usb.ErrReset); ; why = err {
		d.release(why)
		select {
		case d.transport = <-d.returned:
			if err = d.verify(); err == nil {
				return
			}
		case <-d.unplugged:
			d.lose(errUnplugged)
			return
		case <-late:
			d.lose(fmt.Errorf("%w: the device has not come back from a reset after: %v", block.ErrGone, err))
			return
		}
	}
}

// verify checks that the disks have the same sizes after a reset. That also consumes the reset's unit attentions, which
// on many devices look like a change of the medium.
func (d *device) verify() error {
	deadline := time.Now().Add(mediumTime)
	for _, k := range d.disks {
		if k.removed != nil {
			continue
		}
		u, err := d.transport.probe(k.lun, scsi.ProbeCapacity, deadline, nil)
		switch {
		case k.removable && errors.Is(err, scsi.ErrNoMedium), err == nil && (u.Size != k.info.Size || u.Sector != k.info.Sector):
			k.removed = errRemoved
		case err != nil:
			return err
		}
	}
	return nil
}

// resume hands the worker the device after a port reset, and returns when it releases that.
func (d *device) resume(t *transport) error {
	if t.device.Serial() != d.serial {
		return errors.New("it has another serial number after a reset")
	}
	select {
	case d.returned <- t:
		return <-t.released
	case <-d.ended:
		return d.dead
	}
}

// cursor is a position in the pieces of a request.
type cursor struct {
	pieces [][]byte
	offset int // in the first
}

// next returns up to n bytes, and moves past them.
func (c *cursor) next(n int) []byte {
	p := c.pieces[0][c.offset:]
	if len(p) > n {
		c.offset += n
		return p[:n]
	}
	c.pieces, c.offset = c.pieces[1:], 0
	return p
}

func (c *cursor) gather(to []byte) {
	for len(to) > 0 {
		to = to[copy(to, c.next(len(to))):]
	}
}

func (c *cursor) scatter(from []byte) {
	for len(from) > 0 {
		from = from[copy(c.next(len(from)), from):]
	}
}
