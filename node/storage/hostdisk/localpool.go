package hostdisk

import (
	"fmt"

	"ringo/node/inventory"
	"ringo/storage/clusterpool/slab"
)

// SlabHeaders returns those of the disks and partitions that are, or were, in local pools and cluster pools.
func (s *Disks) SlabHeaders() (all []slab.Header) {
	for _, h := range s.Headers() {
		if h.lun.LUN != 0 {
			all = append(all, h.lun)
		}
	}
	return all
}

// SlabHeader reads that of one location.
func (l Location) SlabHeader() (*slab.Header, error) {
	d, err := l.Peek()
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return slab.ReadHeader(d)
}

// StableName returns a name of a location that does not depend on the other disks; empty if it has none.
func (s *Disks) StableName(l Location) string {
	return append(stableNames(s.List(), l), "")[0]
}

// Branch returns what NoteBranch has stored for a local pool; 0 if nothing.
func (s *Disks) Branch(id string) (branch uint64) {
	for _, r := range s.inventory.Get().Pools {
		if _, err := fmt.Sscanf(r.ID, id+"/%x", &branch); r.Device == "" && err == nil {
			return branch
		}
	}
	return 0
}

// NoteBranch stores the latest result of localpool.Pool.Branch.
func (s *Disks) NoteBranch(name, id string, branch func() uint64) {
	s.inventory.Update(func(v *inventory.Inventory) {
		setPool(v, inventory.Pool{Name: name, ID: fmt.Sprintf("%s/%x", id, branch())})
	})
}
