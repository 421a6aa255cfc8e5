package pool

import "sync"

// commitShared makes all earlier changes and writes stable. Callers that wait for the same commit share it.
func (cm *committer) commitShared() error {
	// Only a commit that begins after the call has flushed the writes before it.
	var next uint64
	cm.meta.locked(func() { next = cm.meta.commitNumber })
	for {
		running, mine := cm.group.join()
		if mine {
			return cm.lead(next)
		}
		<-running
		if cm.stable.Load() >= next {
			return nil
		}
	}
}

func (cm *committer) lead(number uint64) error {
	defer cm.group.end()
	needed := func() bool { return cm.stable.Load() < number }
	if cm.elastic != nil {
		return cm.commitElastic(needed)
	}
	cm.mu.Lock()
	defer cm.mu.Unlock()
	if !needed() {
		return nil
	}
	return cm.writeChanges()
}

// commitGroup elects one of the waiting flushes to commit, and wakes all others together.
type commitGroup struct {
	mu      sync.Mutex
	running chan struct{}
}

func (g *commitGroup) join() (running chan struct{}, mine bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if mine = g.running == nil; mine {
		g.running = make(chan struct{})
	}
	return g.running, mine
}

func (g *commitGroup) end() {
	g.mu.Lock()
	defer g.mu.Unlock()
	close(g.running)
	g.running = nil
}
