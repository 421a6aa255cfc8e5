package node

import (
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
)

// ErrNothingToWipe says that a device holds neither a pool nor a node's settings.
var ErrNothingToWipe = errors.New("it holds neither a pool nor a node's settings")

// WipeDisk destroys the pools and settings on a disk or partition that neither the node nor a VM
// uses. The partition table and the other partitions stay.
func (n *Node) WipeDisk(name string) error {
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	l, err := n.drives.find(name)
	if err != nil {
		return err
	}
	release, err := n.drives.claim(l, "disk wipe")
	if err != nil {
		return err
	}
	defer release()
	if user := n.idleUser(l); user != "" {
		return fmt.Errorf("%w: %s is not wiped, because %s has it in ringo.yaml", ErrInUse, name, user)
	}
	found, err := headersIn(l)
	if err == nil && len(found) == 0 {
		err = ErrNothingToWipe
	}
	// Partitions first: the end of the last one may be the end of the disk.
	for _, h := range slices.Backward(found) {
		err = errors.Join(err, wipe(h.at))
	}
	if err != nil {
		return fmt.Errorf("wipe %s: %w", name, err)
	}
	n.log.Warnf("disk %s: wiped", describe(n.drives.disks(), l))
	return nil
}

// idleUser names a pool that is not open, or a VM that is off, whose data lies in a location. A VM
// that is refused its device has none there. The caller holds change.
func (n *Node) idleUser(l location) string {
	s := &n.drives
	if b := n.defs.with; b != nil {
		for _, p := range b.Pools {
			if at, err := s.findPool(p.Name, p.Device); err == nil && at.overlaps(l) {
				return "pool " + p.Name
			}
		}
	}
	for _, v := range n.diskUsers() {
		for _, d := range v.Disks {
			if d.Device == "" {
				continue
			}
			if at, err := s.find(d.Device); err == nil && at.overlaps(l) && !errors.Is(s.checkForGuest(d.Device, at), ErrInUse) {
				return userOf(v.Name)
			}
		}
	}
	return ""
}

// wipe removes the headers from a location. Their second copies may be all that is left of them,
// behind data that was written later. So more is cleared only if the first copy is there: the
// location then counts as empty.
func wipe(l location) (err error) {
	d, err := partition(l.disk, l.partition)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, block.Sync(d), d.Close()) }()
	const headerBytes = 4096 // see docs/storage.md for the places of the copies
	size := d.Info().Size
	edge := min(emptyEdge, size)
	h, err := readHeader(l, d)
	if err == nil && h.pool {
		err = block.WriteAt(d, make([]byte, headerBytes), size/headerBytes*headerBytes-headerBytes)
	}
	if err == nil && h.settings {
		err = block.WriteAt(d, make([]byte, headerBytes), size/2/headerBytes*headerBytes)
	}
	if err == nil {
		h, err = readHeader(l, d)
	}
	if err != nil || !h.pool && !h.settings {
		return err
	}
	if err := block.WriteAt(d, make([]byte, edge), size-edge); err != nil {
		return err
	}
	return block.WriteAt(d, make([]byte, edge), 0)
}
