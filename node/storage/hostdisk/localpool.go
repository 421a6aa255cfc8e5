package hostdisk

import (
	"fmt"

	"ringo/node/inventory"
	"ringo/storage/clusterpool/slab"
)

// SlabHeaders returns the headers of all disks and partitions that are, or were, in a local pool or a cluster pool.
func (s *Disks) SlabHeaders() (all []slab.Header) {
	for _, h := range s.Headers() {
		if h.lun.LUN != 0 {
			all = append(all, h.lun)
		}
	}
	return all
}

// SlabHeader reads the location's header of a local pool or a cluster pool.
func (l Location) SlabHeader() (*slab.Header, error) {
	d, err := l.Peek()
	if err != nil {
		return nil, err
	}
	defer d.Close()
	return slab.ReadHeader(d)
}

// StableName returns a name for a location that does not depend on which other disks are present, or "".
func (s *Disks) StableName(l Location) string {
	return append(stableNames(s.List(), l), "")[0]
}

// Branch returns the branch that NoteBranch has stored for a local pool, or 0.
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
