package ringdisk

import (
	"errors"
	"fmt"
	"time"

	"ringo/drivers/diskio"
	"ringo/drivers/scsi"
	"ringo/internal/scsiring"
	"ringo/storage/block"
)

// Limits on repeating a command.
const (
	maxTries    = 30 // after a status that may pass: unit attentions queue up
	maxFailures = 5  // after the adapter has ended it, perhaps by a timeout
	suspectPath = 3  // of these failures, after which the path is probed again
	busyDelay   = 20 * time.Millisecond
	busyLimit   = 3 * time.Minute // Linux's sd tries for six timeouts
	// lossLimit ends a command that takes its path down every time.
	lossLimit = RestartTimeout + 2*NoPathTimeout
)

// maxRange is the most bytes of an UNMAP or a WRITE SAME.
const maxRange = 1 << 30

var zeroes [4096]byte

// task is a request on its way through a disk, as a series of commands.
type task struct {
	disk    *Disk
	command scsiring.Command
	list    [scsi.UnmapLength]byte
	own     [1][]byte // the command's data, if they are not the request's
	progress
}

// progress is the state of a task's current request.
type progress struct {
	entry
	path     *path  // of the current command
	finished uint64 // bytes of the request
	covers   uint64 // bytes that the current command adds
	flushing bool   // the current command is SYNCHRONIZE CACHE
	written  uint64 // the disk's count when that was sent
	losses   uint64 // the disk's count when the request began
	aborted  bool
	retries
}

// retries is the history of a task's current command.
type retries struct {
	tries, failures      int
	busySince, lostSince time.Time
}

// bytes returns how much buffer space the task's commands take at most.
func (t *task) bytes() uint64 {
	if t.request.Op > block.Write {
		return 0
	}
	return min(t.request.Length, scsiring.MaxTransfer)
}

// prepare makes the next command. The disk is locked.
func (t *task) prepare(p *path) {
	d, r, c := t.disk, t.request, &t.command
	limit := func(bytes, sectors uint64) uint64 {
		if sectors != 0 && sectors < bytes>>d.shift {
			bytes = sectors << d.shift
		}
		return min(r.Length-t.finished, bytes>>d.shift<<d.shift)
	}
	if t.path != p { // the wait for a path does not count
		t.path, t.busySince = p, time.Time{}
	}
	b := diskio.Command{Op: r.Op, FUA: t.forced() && d.unit.FUA, Unmap: r.Unmap && d.unit.UnmappedZero, Shift: d.shift, Offset: r.Offset + t.finished}
	c.Request = scsiring.Request{Op: scsiring.OpDataOut, Path: p.ID, Timeout: commandTimeout}
	c.Pieces, c.Skip = t.own[:], 0
	if t.readsLog() {
		t.prepareLogSense()
		return
	}
	switch t.flushing = r.Op == block.Flush || t.finished == r.Length; {
	case t.flushing:
		b.Op, t.written = block.Flush, d.written
		c.Op, c.Timeout = scsiring.OpNoData, flushTimeout
	case r.Op == block.Discard:
		b.Length = limit(maxRange, d.unit.MaxUnmap)
		scsi.PutUnmapList(t.list[:], &b)
		t.own[0], c.Length = t.list[:], scsi.UnmapLength
	case r.Op == block.WriteZeroes:
		b.Length = limit(maxRange, d.unit.MaxWriteSame)
		t.own[0], c.Length, c.Timeout = zeroes[:], d.unit.Sector, writeSameTimeout
	default:
		b.Length = limit(uint64(min(p.MaxTransfer, scsiring.MaxTransfer)), d.unit.MaxTransfer)
		c.Pieces, c.Skip, c.Length = r.Pieces, t.finished, uint32(b.Length)
		if r.Op == block.Read {
			c.Op = scsiring.OpDataIn
		}
	}
	cdb := scsi.Encode(&b)
	c.CDB, c.CDBLength = cdb, uint8(cdb.Len())
	t.covers = b.Length
}

// forced reports whether a write has to be stable when it completes. Nobody flushes a disk whose cache was
// disabled when it was found.
func (t *task) forced() bool { return t.request.FUA || t.path.cache && !t.disk.unit.Cache }

// done receives the reply to the task's command.
func (t *task) done() {
	d, c := t.disk, &t.command
	err := result((*scsi.CDB)(&c.CDB), &c.Reply)
	d.mu.Lock()
	if err == nil && c.Reply.Residual != 0 && t.request.Op <= block.Write && !t.readsLog() {
		err = fmt.Errorf("%w: %d of %d bytes were not transferred; %w", block.ErrMedium, c.Reply.Residual, c.Length, diskio.ErrAgain)
	}
	d.sent--
	if d.sent == 0 {
		d.idle.Broadcast()
	}
	var more bool
	if err == nil {
		more, err = t.advance()
	} else {
		more = t.retry(err)
	}
	switch {
	case more && t.aborted:
		more, err = false, block.ErrAborted
	case more && d.claimed:
		more, err = false, errClaimed
	case more && d.expired:
		more, err = false, d.errNoPath()
	case !more && err != nil:
		err = fmt.Errorf("%s: %w", d.name, err)
	}
	if !more {
		r := d.release(t, err)
		d.dispatch()
		r.Finish(err, false)
		return
	}
	if errors.Is(err, diskio.ErrBusy) {
		d.mu.Unlock()
		time.AfterFunc(busyDelay, t.resume)
		return
	}
	d.ready = append(d.ready, t)
	d.dispatch()
}

// resume goes on after a delay.
func (t *task) resume() {
	d := t.disk
	d.mu.Lock()
	if !t.aborted && !d.expired && !d.claimed {
		d.ready = append(d.ready, t)
		d.dispatch()
		return
	}
	err := block.ErrAborted
	if !t.aborted {
		err = d.errNoPath()
	}
	r := d.release(t, err)
	d.dispatch()
	r.Finish(err, false)
}

// advance records a command's success, and reports whether the request needs another.
func (t *task) advance() (more bool, err error) {
	d, r := t.disk, t.request
	if t.flushing {
		d.flushed = max(d.flushed, t.written)
		lost := t.losses != d.losses
		if r.Op == block.Flush {
			lost, d.reported = lost || d.reported != d.losses, d.losses
		}
		if lost {
			return false, fmt.Errorf("%w: the disk has lost writes that were in its cache", block.ErrMedium)
		}
		return false, nil
	}
	t.finished, t.retries = t.finished+t.covers, retries{}
	cached := (d.unit.Cache || t.path.cache) && (r.Op == block.WriteZeroes || r.Op == block.Write && !(t.forced() && d.unit.FUA))
	if cached {
		d.written++
	}
	return t.finished < r.Length || cached && t.forced(), nil
}

// retry reports whether a command that has failed is sent again.
func (t *task) retry(err error) bool {
	within := func(since *time.Time, limit time.Duration) bool {
		if since.IsZero() {
			*since = time.Now()
		}
		return time.Since(*since) < limit
	}
	d, e := t.disk, event(&t.command.Reply)
	// The port of a Fibre Channel array can restart while the cache stays.
	if e.Deferred && t.request.Op != block.Flush || e.PowerOn && !t.path.onFabric() && d.written != d.flushed {
		d.losses++
	}
	switch {
	case e.Changed:
		t.path.fail(err)
	case t.readsLog() && errors.Is(err, errAdapter):
		return false // this must not cost the disk its path
	case errors.Is(err, errPath), errors.Is(err, block.ErrGone), errors.Is(err, scsi.ErrStopped), errors.Is(err, scsi.ErrStandby):
		if t.command.Reply.Outcome == scsiring.Lost && t.command.Op == scsiring.OpDataOut {
			d.lostWith = t.path
		}
		t.path.fail(err)
		return !t.readsLog() && within(&t.lostSince, lossLimit)
	case errors.Is(err, diskio.ErrBusy):
		return within(&t.busySince, busyLimit)
	case errors.Is(err, errAdapter):
		// An adapter may refuse every UNMAP or WRITE SAME.
		t.failures++
		if t.failures == suspectPath && (t.flushing || t.request.Op <= block.Write) {
			t.path.fail(err)
		}
		return t.failures < maxFailures
	}
	t.tries++
	return errors.Is(err, diskio.ErrAgain) && t.tries < maxTries
}
