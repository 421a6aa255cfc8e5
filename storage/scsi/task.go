package scsi

import (
	"encoding/binary"
	"fmt"
	"time"

	"ringo/internal/scsiproto"
	"ringo/storage/block"
	"ringo/storage/burst"
)

// task is an internal command, or a request that becomes a series of commands.
type task struct {
	next    *task          // in the list that has it
	request *block.Request // nil: an internal command, whose sender waits on reply
	reply   chan struct{}

	cdb     CDB
	write   bool     // data go to the target
	pieces  [][]byte // the data
	from    uint64   // first byte of this command in pieces
	n       uint32   // bytes of this command's data
	covers  uint64   // bytes of the request that this command does
	done    uint64   // bytes of the request that are done
	sync    bool     // the request ends with a SYNCHRONIZE CACHE, which this command is
	cached  bool     // a command of the request has written without the FUA bit
	refused error    // the disk has lost the LUN while a session had this write, so it is not repeated
	effects int      // commands of the request that the target may have carried out

	// While a session has it:
	slot      int
	sequence  uint32 // the session's count of commands before it
	sent      time.Time
	got       uint32 // bytes that were transferred
	aborted   bool   // Abort has selected it
	abortSent bool   // the link was asked to abort it

	tries int       // transient failures so far
	since time.Time // since when the target is too busy for it
	err   error
	param [24]byte  // parameter list of UNMAP
	list  [1][]byte // pieces that hold it, or zeroes
}

// list of tasks, in order.
type list struct{ first, last *task }

func (l *list) push(t *task) {
	t.next = nil
	if l.first == nil {
		l.first = t
	} else {
		l.last.next = t
	}
	l.last = t
}

func (l *list) pushFront(t *task) {
	if t.next = l.first; t.next == nil {
		l.last = t
	}
	l.first = t
}

func (l *list) pop() *task {
	t := l.first
	if t != nil {
		l.first, t.next = t.next, nil
	}
	return t
}

// popFirst removes the first task that matches.
func (l *list) popFirst(meant func(*task) bool) (first *task) {
	taken := l.take(func(t *task) bool {
		if first == nil && meant(t) {
			first = t
		}
		return t == first
	})
	return taken.pop()
}

// take removes all tasks that match, in order.
func (l *list) take(mine func(*task) bool) (taken list) {
	var rest list
	for t := l.pop(); t != nil; t = l.pop() {
		if mine(t) {
			taken.push(t)
		} else {
			rest.push(t)
		}
	}
	*l = rest
	return taken
}

// prepare makes the next command of a request. It reports whether there is one.
func (t *task) prepare(u *lunInfo) bool {
	r := t.request
	sector := uint64(u.info.Sector)
	at, rest := (r.Offset+t.done)/sector, r.Length-t.done
	*t = task{request: r, done: t.done, pieces: nil, tries: t.tries, sync: t.sync, cached: t.cached, effects: t.effects, aborted: t.aborted, refused: t.refused}
	switch {
	case t.sync:
		return false
	case r.Op == block.Flush || rest == 0:
		t.sync = true
		t.cdb = blocks(scsiproto.OpSynchronizeCache16, 0, 0)
		return u.info.Cache && (r.Op == block.Flush || r.FUA && (r.Op == block.WriteZeroes || t.cached))
	case r.Op <= block.Write:
		t.covers = min(rest, u.transfer)
		t.cdb = blocks(scsiproto.OpRead16, at, uint32(t.covers/sector))
		t.pieces, t.from, t.n = r.Pieces, t.done, uint32(t.covers)
		if r.Op == block.Write {
			t.write, t.cdb[0] = true, scsiproto.OpWrite16
		}
		if r.FUA && u.fua && t.write {
			t.cdb[1] = 1 << 3
		} else if t.write {
			t.cached = true
		}
	case r.Op == block.Discard && u.unmap != 0:
		t.covers = min(rest, u.unmap)
		t.unmap(at, uint32(t.covers/sector))
	default:
		t.covers = min(rest, u.writeSame)
		t.cdb = blocks(scsiproto.OpWriteSame16, at, uint32(t.covers/sector))
		if u.sameUnmaps && (r.Unmap || r.Op == block.Discard) {
			t.cdb[1] = 1 << 3
		}
		t.send(zeroes[:sector])
	}
	return true
}

var zeroes [4096]byte

// unmap makes the UNMAP command for a range of sectors.
func (t *task) unmap(at uint64, n uint32) {
	binary.BigEndian.PutUint16(t.param[0:], uint16(len(t.param)-2))
	binary.BigEndian.PutUint16(t.param[2:], 16)
	binary.BigEndian.PutUint64(t.param[8:], at)
	binary.BigEndian.PutUint32(t.param[16:], n)
	t.cdb = CDB{0: scsiproto.OpUnmap, 8: byte(len(t.param))}
	t.send(t.param[:])
}

// send has the command carry data of our own.
func (t *task) send(data []byte) {
	t.list[0] = data
	t.pieces, t.write, t.n = t.list[:], true, uint32(len(data))
}

// finish completes the task. No lock is held.
func (t *task) finish(d *Disk, b *burst.Burst) {
	if t.request == nil {
		t.reply <- struct{}{}
		return
	}
	b.Finish(t.request, t.err)
	d.recycle(t)
}

// undelivered is the error for a Registry's request whose session cannot go on with it.
func (t *task) undelivered() error {
	if t.effects > 0 {
		return block.ErrUnanswered
	}
	return block.ErrNotSent
}

// shortTransfer is the error for a command that has ended with GOOD status and incomplete data.
func (t *task) shortTransfer() error {
	return fmt.Errorf("%w: the target has ended a command after %d of %d bytes", block.ErrMedium, t.got, t.n)
}
