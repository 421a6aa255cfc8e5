package lun

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"ringo/storage/block"
	"ringo/storage/share"
)

// roomName is a name that exists for a moment, to test whether the share takes new ones.
const roomName = "room"

var (
	errCacheLost = fmt.Errorf("%w: the server may have lost unflushed writes", block.ErrUnanswered)
	errFullCache = fmt.Errorf("%w: the share is full, and may have lost unflushed writes", block.ErrNoSpace)
)

// cacheWatch follows the write verifiers that one registration sees.
type cacheWatch struct {
	mu       sync.Mutex
	verifier uint64 // of the last WRITE or COMMIT that was answered
	answered bool
	lost     bool   // the verifier has changed, and no failed flush has reported that
	epoch    uint64 // counts the changes and the reports
}

func (c *cacheWatch) currentEpoch() uint64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.epoch
}

// intact notes the verifier of an answer to a request that was submitted in an epoch. It reports whether the server
// still has all unstable writes that this request relies on.
func (c *cacheWatch) intact(verifier, epoch uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.answered && verifier != c.verifier {
		c.lost = true
		c.epoch++
	}
	c.verifier, c.answered = verifier, true
	return !c.lost && epoch == c.epoch
}

// reported notes that the user has got a failed flush for the losses up to an epoch.
func (c *cacheWatch) reported(epoch uint64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lost && epoch == c.epoch {
		c.lost = false
		c.epoch++
	}
}

// endAfterLoss ends a part that was answered by a server that may have lost its cache. That ends the registration.
//
// The exception is a share that is too full for the names of another registration, since the node could then not even
// read or discard. Linux changes its verifier with each write that it refuses, so this is the rule on a full ZFS. The
// user then learns of the loss by a flush that fails for lack of space.
func (p *part) endAfterLoss(n uint64) {
	t := p.task
	w := t.writer
	switch {
	case w.fenced.Load() || !t.link.isFull(t.registry.life):
		t.registry.fenced(w)
		t.partEnded(p, errCacheLost, nil)
	case t.request.Op == block.Flush:
		epoch := w.cache.currentEpoch()
		t.partEnded(p, errFullCache, nil)
		w.cache.reported(epoch) // only now, or a later flush could succeed before the user knows
	default:
		p.advance(n, nil)
	}
}

// isFull reports whether the share refuses a new name for lack of space.
func (d directory) isFull(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, answerLimit)
	defer cancel()
	err := d.add(ctx, roomName)
	if err == nil {
		_ = d.remove(ctx, roomName) // if this fails, the next test removes it
	}
	return errors.Is(err, share.ErrNoSpace)
}
