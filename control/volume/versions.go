package volume

import (
	"sync"

	"ringo/control/version"
)

// Versions orders and counts the changes of a node's volumes. All managers of a node share one, so a precondition
// sees each change, whichever manager has made it.
type Versions struct {
	boot  string
	locks version.Locks // by full name

	mu          sync.Mutex        // guards generations
	generations map[string]uint64 // how often each volume was created or changed
}

// NewVersions starts the count. boot identifies this run of the node.
func NewVersions(boot string) *Versions {
	return &Versions{boot: boot, generations: map[string]uint64{}}
}

func (v *Versions) advance(full string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.generations[full]++
}

func (v *Versions) generation(full string) uint64 {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.generations[full]
}
