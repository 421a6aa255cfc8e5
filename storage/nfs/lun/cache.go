package lun

import (
	"sync"

	"ringo/storage/block"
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

// failFlush tells the user that the server may have lost its cache.
//
// The registration stays. Linux changes its verifier with each write that it refuses, so this is the rule on a full
// share, and a full ZFS would not even take the names of another registration.
func (p *part) failFlush() {
	cache := &p.task.writer.cache
	epoch := cache.currentEpoch()
	p.task.partEnded(p, block.ErrCacheLost, nil)
	cache.reported(epoch) // only now, or a later flush could succeed before the user knows
}
