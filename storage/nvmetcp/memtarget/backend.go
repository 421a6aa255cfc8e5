package memtarget

import "time"

// backend has the commands that do not execute in one step. As in Linux and SPDK, a write that has
// passed the reservation check cannot be recalled. Preempt and Abort removes the key at once, and is
// answered when that host's write has ended. Meanwhile reports are answered, and other reservation
// commands wait, also if their connection ends.
type backend struct {
	stallNext bool
	stalled   *command // a write
	aborting  *command // waits for it
	queued    []*command
}

// StallWrite keeps the next write in the back end, until FinishWrite.
func (t *Target) StallWrite() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.stallNext = true
}

// FinishWrite executes the stalled write, if there is one.
func (t *Target) FinishWrite() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if m := t.stalled; m != nil {
		status, _ := m.access()
		m.complete(status, 0)
		t.stalled = nil
		t.endAbort(0)
	}
}

// CutAbort ends the controller whose Preempt and Abort is waiting. The abort goes on.
func (t *Target) CutAbort() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.aborting != nil {
		t.aborting.conn.controller.end()
	}
}

// runQueued executes reservation commands until one has to wait. t is locked.
func (t *Target) runQueued() {
	const preemptAbort = 2
	writerRegistered := func() bool { return t.stalled != nil && t.find(t.stalled.conn.controller.host) != nil }
	for t.aborting == nil && len(t.queued) > 0 {
		m, before := t.queued[0], writerRegistered()
		t.queued = t.queued[1:]
		status, _ := m.reserve()
		if m.entry[0] != opAcquire || m.entry[40]&7 != preemptAbort || !before || writerRegistered() {
			m.complete(status, 0)
			continue
		}
		t.aborting = m
		if t.AbortLimit != 0 {
			time.AfterFunc(t.AbortLimit, func() {
				t.mu.Lock()
				defer t.mu.Unlock()
				if t.aborting == m {
					t.endAbort(interrupted)
				}
			})
		}
	}
}

// endAbort answers the Preempt and Abort that is waiting, if there is one. t is locked.
func (t *Target) endAbort(status uint16) {
	if m := t.aborting; m != nil {
		t.aborting = nil
		m.complete(status, 0)
		t.runQueued()
	}
}
