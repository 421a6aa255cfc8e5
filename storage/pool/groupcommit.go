package pool

import "sync"

// commitVolume makes a volume's changes and its earlier writes stable. Callers that wait for the same
// commit share it.
func (cm *committer) commitVolume(d *Disk) error {
	if cm.elastic != nil {
		return cm.commitElastic(func() bool { return cm.unstable(d) })
	}
	// Only a commit that begins after the call has flushed the writes before it.
	var next uint64
	cm.meta.locked(func() { next = cm.meta.commitNumber })
	for {
		running, mine := cm.group.join()
		if !mine {
			<-running
		} else if err := cm.lead(next); err != nil {
			return err
		}
		if cm.stable.Load() >= next {
			return nil
		}
	}
}

func (cm *committer) lead(number uint64) error {
	defer cm.group.end()
	cm.mu.Lock()
	defer cm.mu.Unlock()
	if cm.stable.Load() >= number {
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
