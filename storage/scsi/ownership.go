package scsi

import (
	"fmt"
	"time"

	"ringo/storage/block"
)

// ownership is what a disk knows about its reservation. The disk's lock protects it.
//
//	key   fenced  held  writes
//	0     nil     0     are sent: Fence was not called, or Unfence was
//	set   nil     0     are sent by the sessions that are enrolled with the key
//	0     set     set   wait for Fence with the held key: the target has forgotten it
//	0     set     0     fail
type ownership struct {
	key       uint64
	fenced    error
	held      uint64
	holdLimit *time.Timer
	changing  bool // Fence or Unfence is running, and there may be temporary registrations
	prChanges int  // counts the signs that the reservation may have changed
	preempted bool // a sign since the last check says that another initiator changed it
	onFenced  func(error)
}

var errReservationLost = fmt.Errorf("%w: the target has forgotten who has it", block.ErrFenced)

// OnFenced implements block.Shared.
func (d *Disk) OnFenced(f func(error)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.onFenced = f
	if f != nil && d.fenced != nil {
		go f(d.fenced)
	}
}

// mayWrite reports whether the session may send more than reads. The disk is locked.
func (s *Session) mayWrite() bool {
	d := s.d
	return !d.changing && d.fenced == nil && (d.key == 0 || s.enrolled == d.key)
}

// refusal returns the error with which a request fails without being sent, or nil. The disk is
// locked.
func (d *Disk) refusal(r *block.Request) error {
	if r.Op == block.Read || d.held != 0 {
		return nil
	}
	return d.fenced
}

// revalidate stops writes until the reservation has been checked and the sessions are
// registered again. The disk is locked.
func (d *Disk) revalidate() {
	d.prChanges++
	for _, p := range d.paths {
		if p.session != nil {
			p.session.enrolled = 0
		}
	}
	d.auditSoon()
}

// setOwned records that the LUN is reserved for a key. Writes that were held for that key resume, and writes held for
// another key fail. The caller holds the disk's lock.
func (d *Disk) setOwned(key uint64) {
	if d.held != key {
		d.failHeld()
	}
	d.endHold()
	d.key, d.fenced, d.preempted = key, nil, false
}

// setFenced records that this node has lost the LUN, and fails the waiting writes. The disk is
// locked.
func (d *Disk) setFenced(err error) {
	if d.key == 0 && d.held == 0 {
		return
	}
	d.reportLoss(err)
	d.endHold()
	d.failRefused()
}

// holdWrites records that the LUN has no reservation any more. Only the caller of Fence knows
// whether this node is still entitled to it, so writes wait for that call. The disk is locked.
func (d *Disk) holdWrites() {
	key := d.key
	if key == 0 {
		return
	}
	if d.closed {
		d.setFenced(errReservationLost)
		return
	}
	d.reportLoss(errReservationLost)
	var limit *time.Timer
	limit = time.AfterFunc(d.config.Timeouts.NoPath, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.holdLimit == limit {
			d.config.Log("%s: no reservation for %v: writes fail until there is one", d.config.Name, d.config.Timeouts.NoPath)
			d.failHeld()
		}
	})
	d.held, d.holdLimit = key, limit
	d.auditSoon()
}

// reportLoss records a lost reservation, and calls onFenced unless that was done when the hold
// began.
func (d *Disk) reportLoss(err error) {
	d.config.Log("%s: %v", d.config.Name, err)
	if d.key != 0 && d.onFenced != nil {
		go d.onFenced(err) // which may call Close
	}
	d.key, d.fenced = 0, err
}

// failHeld fails the writes that wait for Fence, if there are any. The disk is locked.
func (d *Disk) failHeld() {
	if d.held != 0 {
		d.endHold()
		d.failRefused()
	}
}

func (d *Disk) endHold() {
	if d.holdLimit != nil {
		d.holdLimit.Stop()
	}
	d.held, d.holdLimit = 0, nil
}

func (d *Disk) failRefused() { d.failWrites(d.fenced) }

// failWrites fails the waiting requests other than reads. Those that a session has are not sent again, even
// if they come back only after the next Fence. The disk is locked.
func (d *Disk) failWrites(err error) {
	for _, p := range d.paths {
		if p.session == nil {
			continue
		}
		for _, t := range p.session.tasks {
			if t != nil && t.request != nil && !t.reads() {
				t.refused = err
			}
		}
	}
	over := d.waiting.take(func(t *task) bool { return !t.reads() })
	for t := over.first; t != nil; t = t.next {
		t.err = err
	}
	go d.finish(over)
}
