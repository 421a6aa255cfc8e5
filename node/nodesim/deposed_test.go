package nodesim

import (
	"math"
	"slices"

	"ringo/storage/block"
)

// A VM without HA has no lease, so it runs on while its node is cut off. When another instance of it starts, the earlier
// ones are deposed: only the fence of the disk keeps them from writing.

// depose marks all instances so far. The caller holds g.mu.
func (g *guest) depose() {
	for _, r := range g.runs {
		r.deposed = true
	}
}

func (g *guest) isDeposed(i instance) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.runs[i] != nil && g.runs[i].deposed
}

// intrude is the step of a deposed instance. It writes a number that no slot may hold, into the slot that its successor
// reads next but one. So the write is found also if it lands in spite of an error.
func (g *guest) intrude(i instance, disk block.Disk) {
	g.mu.Lock()
	slot := (g.last + 3) % slots
	g.mu.Unlock()
	if block.WriteAt(disk, g.encode(math.MaxUint64), slotOffset(slot)) == nil && block.Sync(disk) == nil && i.runs() {
		g.w.failf("%s has two writers: it has written on %s after it had started anew", g.name, i.on.name)
	}
}

// checkLateFlush checks a write that was flushed after its instance was deposed. The successor must not have read older
// data in its place. The caller holds g.mu.
func (g *guest) checkLateFlush(i instance, n uint64) {
	if may := g.content[n%slots]; may != nil && slices.Max(may) < n {
		g.w.failf("%s on %s has flushed write %d, which its successor has not read", g.name, i.on.name, n)
	}
}
