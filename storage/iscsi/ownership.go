package iscsi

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
	changing  bool // Fence or Unfence is at work, and registrations may be there that will not stay
	doubts    int  // counts the signs that the reservation may have changed
	preempted bool // one of those since the last check says that another initiator did it
	onFenced  func(error)
}

var errForgotten = fmt.Errorf("%w: the target has forgotten who has it", block.ErrFenced)

// OnFenced implements block.Shared.
func (d *Disk) OnFenced(f func(error)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.onFenced = f; f != nil && d.fenced != nil {
		go f(d.fenced)
	}
}

// mayWrite tells whether the session may send more than reads. The disk is locked.
func (s *session) mayWrite() bool {
	d := s.d
	return !d.changing && d.fenced == nil && (d.key == 0 || s.enrolled == d.key)
}

// refusal is why a request fails without being sent, or nil. The disk is locked.
func (d *Disk) refusal(r *block.Request) error {
	if r.Op == block.Read || d.held != 0 {
		return nil
	}
	return d.fenced
}

// doubt stops writes until the reservation has been checked and the sessions are
// registered again. The disk is locked.
func (d *Disk) doubt() {
	d.doubts++
	for _, p := range d.paths {
		if p.now != nil {
			p.now.enrolled = 0
		}
	}
	d.auditSoon()
}

// own notes that the LUN is reserved for a key. Writes that were held for that key go on;
// those of another key fail. The disk is locked.
func (d *Disk) own(key uint64) {
	if d.held != key {
		d.failHeld()
	}
	d.endHold()
	d.key, d.fenced, d.preempted = key, nil, false
}

// lose notes that the LUN is not ours any more, and fails the writes that wait. The disk is
// locked.
func (d *Disk) lose(err error) {
	if d.key == 0 && d.held == 0 {
		return
	}
	d.announce(err)
	d.endHold()
	d.failRefused()
}

// hold notes that nobody has the LUN any more. Only the caller of Fence knows whether this
// node still has a right to it, so writes wait for that call. The disk is locked.
func (d *Disk) hold() {
	key := d.key
	if key == 0 {
		return
	}
	if d.closed {
		d.lose(errForgotten)
		return
	}
	d.announce(errForgotten)
	var limit *time.Timer
	limit = time.AfterFunc(d.config.times.lost, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		if d.holdLimit == limit {
			d.config.Log("iSCSI: %s: no reservation for %v: writes fail until there is one", d.config.Target, d.config.times.lost)
			d.failHeld()
		}
	})
	d.held, d.holdLimit = key, limit
	d.auditSoon()
}

// announce records a loss, and tells of it unless that was done when the hold began.
func (d *Disk) announce(err error) {
	d.config.Log("iSCSI: %s: %v", d.config.Target, err)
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

func (d *Disk) failRefused() {
	over := d.waiting.take(func(t *task) bool {
		t.err = d.refusal(t.request)
		return t.err != nil
	})
	go d.finish(over)
}
