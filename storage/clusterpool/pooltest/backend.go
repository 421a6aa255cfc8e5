package pooltest

import (
	"fmt"
	"slices"
	"time"

	"ringo/storage/block"
)

// backend has a write that no abort can recall. A preemption removes its key at once; the answers to
// PREEMPT AND ABORT and to a reset wait for the write.
type backend struct {
	stallNext   bool
	stuck       *Command
	answerStuck func(error)
	aborts      []*abort
	abortLimit  time.Duration
}

type abort struct {
	session *session
	answer  func(error)
}

// SetAbortLimit sets the time after which an abort that waits for StallWrite fails. With 0 it never does.
func (l *LUN) SetAbortLimit(d time.Duration) { l.locked(func() { l.abortLimit = d }) }

// StallWrite keeps the next write in the back end, until FinishWrite.
func (l *LUN) StallWrite() { l.locked(func() { l.stallNext = true }) }

// FinishWrite applies the stalled write, if there is one.
func (l *LUN) FinishWrite() {
	l.locked(func() {
		if l.stuck != nil {
			l.answerStuck(l.apply(l.stuck))
		}
		for _, a := range l.aborts {
			a.answer(nil)
		}
		l.stuck, l.aborts = nil, nil
	})
}

// CutAbort ends the connections on which an abort waits.
func (l *LUN) CutAbort() {
	l.locked(func() {
		for _, a := range l.aborts {
			a.session.drop()
		}
	})
}

// stallWrite reports whether an admitted command stays in the back end.
func (l *LUN) stallWrite(c *Command, answer func(error)) bool {
	if !l.stallNext || !c.Changes() {
		return false
	}
	l.stallNext, l.stuck, l.answerStuck = false, c, answer
	return true
}

func (l *LUN) answerAfterBackend(c *Command, err error, answer func(error)) {
	if !c.awaits || l.stuck == nil {
		answer(err)
		return
	}
	a := &abort{c.session, answer}
	l.aborts = append(l.aborts, a)
	if l.abortLimit == 0 {
		return
	}
	l.after(l.abortLimit, func() {
		if at := slices.Index(l.aborts, a); at >= 0 {
			l.aborts = slices.Delete(l.aborts, at, at+1)
			answer(fmt.Errorf("%w: the abort has timed out", block.ErrMedium))
		}
	})
}
