package hostdisk

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/node/errdefs"
	"ringo/storage/block"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/label"
	"ringo/storage/part"
	"ringo/storage/swap"
)

// ErrNothingToWipe says that a device holds neither a pool nor a node's settings.
var ErrNothingToWipe = errcode.Conflict.New("it holds neither a pool nor a node's settings", "")

// Wipe destroys the pools and settings on a disk or partition that is not open and that none of
// pools, vms and the cluster has. It returns a description of the device.
func (s *Disks) Wipe(name string, pools []bundle.Pool, vms []*bundle.VM, clusterHas func(*slab.Header) bool) (string, error) {
	l, err := s.Find(name)
	if err != nil {
		return "", err
	}
	if err := s.checkWipe(l, "disk wipe"); err != nil {
		return "", err
	}
	for _, at := range s.pathsTo(l) {
		release, err := s.claim(at, "disk wipe")
		if err != nil {
			return "", err
		}
		defer release()
		if user := s.idleUser(at, pools, vms); user != "" {
			return "", fmt.Errorf("%w: %s is not wiped, because %s has it in ringo.yaml", errdefs.ErrInUse, name, user)
		}
	}
	found, err := headersIn(l)
	if err == nil && len(found) == 0 {
		err = wipeSwap(l)
	}
	for _, h := range found {
		if h.lun.LUN != 0 && clusterHas(&h.lun) && len(s.withLUN(uint64(h.lun.LUN))) == 1 { // one of two clones may go
			return "", errInClusterPool(name, "wiped", h)
		}
	}
	if err == nil && len(found) > 0 {
		err = s.eraseSecrets(l)
	}
	// Partitions first: the end of the last one may be the end of the disk.
	for _, h := range slices.Backward(found) {
		err = errors.Join(err, wipe(h.At))
	}
	if err == nil {
		err = wipeSealed(l, found)
	}
	if err != nil {
		return "", fmt.Errorf("wipe %s: %w", name, err)
	}
	return s.Describe(l), nil
}

func errInClusterPool(name, done string, h Header) error {
	err := fmt.Errorf("%w: %s is not %s, because it is in the pool %s", errdefs.ErrInUse, name, done, h.lun.PoolName)
	return errcode.WithRemedy(err, remedy.RemoveFromPool.For(h.lun.PoolName))
}

// OpenToErase opens a location in order to erase it. It fails if the location is open by any path, or belongs to a pool
// of the cluster.
func (s *Disks) OpenToErase(l Location, user string, clusterHas func(*slab.Header) bool) (*block.Handle, error) {
	for _, other := range s.pathsTo(l)[1:] {
		release, err := s.claim(other, user)
		if err != nil {
			return nil, err
		}
		release()
	}
	found, _ := headersIn(l) // the partition table of a foreign disk may be broken
	for _, h := range found {
		if h.lun.LUN != 0 && clusterHas(&h.lun) {
			return nil, errInClusterPool(l.String(), "erased", h)
		}
	}
	return s.openErasable(l, user)
}

// Overlaps reports whether the device of a name shares bytes with a location, by any path.
func (s *Disks) Overlaps(l Location, name string) bool {
	at, err := s.Find(name)
	return err == nil && slices.ContainsFunc(s.pathsTo(l), at.overlaps)
}

// CheckUnused refuses a device that a pool or a VM has in ringo.yaml, open or not.
func (s *Disks) CheckUnused(name string, pools []bundle.Pool, vms []*bundle.VM) error {
	l, err := s.Find(name)
	if err != nil {
		return err
	}
	for _, at := range s.pathsTo(l) {
		if user := s.idleUser(at, pools, vms); user != "" {
			return fmt.Errorf("%w: %s has %s in ringo.yaml", errdefs.ErrInUse, user, name)
		}
	}
	return nil
}

// pathsTo returns a location and those that may be other paths to it: their disks have its serial
// number or WWN, and they have the same headers.
func (s *Disks) pathsTo(l Location) []Location {
	all := []Location{l}
	here, _ := headersIn(l) // Wipe reports the error
	same := func(a, b Header) bool {
		a.At.disk = b.At.disk
		return a == b
	}
	for _, id := range l.disk.ids() {
		for _, other := range matchID(s.List(), id) {
			if other.partition != 0 {
				continue
			}
			other.partition = l.partition
			if slices.ContainsFunc(all, other.overlaps) {
				continue
			}
			if there, _ := headersIn(other); slices.EqualFunc(here, there, same) {
				all = append(all, other)
			}
		}
	}
	return all
}

// idleUser names a pool that is not open, or a VM that is off, whose data lies in a location. A VM
// that is refused its device has none there.
func (s *Disks) idleUser(l Location, pools []bundle.Pool, vms []*bundle.VM) string {
	// A name that several disks have may mean any of them.
	means := func(name string, at Location, err error) bool {
		if err != nil {
			return slices.ContainsFunc(matchID(s.List(), name), l.overlaps)
		}
		return at.overlaps(l)
	}
	for _, p := range pools {
		if p.Device == "" { // a local pool finds its disks by their headers
			continue
		}
		if at, err := s.FindPool(p.Name, p.Device); means(p.Device, at, err) {
			return "pool " + p.Name
		}
	}
	for _, v := range vms {
		for _, d := range v.DisksAndMedia() {
			if d.Device == "" {
				continue
			}
			at, err := s.Find(d.Device)
			if !means(d.Device, at, err) {
				continue
			}
			if err != nil {
				at = l
			}
			if !errors.Is(s.checkForGuest(d.Device, at), errdefs.ErrInUse) {
				return VMUser(v.Name)
			}
		}
	}
	return ""
}

const (
	headerBytes   = 4096    // see docs/internals/pool.md for the places of the copies
	headerMagic   = "RINGO" // the headers of pools and of settings begin with it
	bootCodeBytes = 440     // of an MBR
)

// wipeSealed removes the partition table of a disk with sealed partitions, whose headers may be unreadable. A single
// such partition cannot be freed.
func wipeSealed(l Location, found []Header) error {
	i := slices.IndexFunc(found, func(h Header) bool { return h.sealed })
	switch {
	case i < 0:
		return nil
	case l.partition == 0:
		return label.Erase(l.disk.Disk)
	case !found[i].pool && !found[i].Settings:
		return errcode.Conflict.New("it is sealed, and has nothing that this node can read", "wipe the whole disk")
	}
	return nil
}

// wipeSwap is ErrNothingToWipe unless the location was a node's swap.
func wipeSwap(l Location) error {
	d, err := partition(l.disk, l.partition)
	if err != nil {
		return err
	}
	was, err := swap.Erase(d)
	if err == nil && !was {
		err = ErrNothingToWipe
	}
	return errors.Join(err, d.Close())
}

// wipe removes the headers from a location. Their second copies may be all that is left of them,
// behind data that was written later. So more is cleared only if the first copy is there: the
// location then counts as empty. On a disk that was partitioned later, the first copy survives in
// the boot code at most, and nothing else is cleared.
func wipe(l Location) (err error) {
	d, err := partition(l.disk, l.partition)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, block.Sync(d), d.Close()) }()
	size := d.Info().Size
	h, err := readHeader(l, d)
	if err == nil && h.pool {
		err = clearHeader(d, size/headerBytes*headerBytes-headerBytes, headerBytes, headerMagic)
	}
	if err == nil && h.pool {
		err = clearHeader(d, slab.SecondHeader, headerBytes, slab.Magic)
	}
	if err == nil && h.Settings {
		err = clearHeader(d, size/2/headerBytes*headerBytes, headerBytes, headerMagic)
	}
	if err == nil {
		h, err = readHeader(l, d)
	}
	if err != nil || !h.pool && !h.Settings {
		return err
	}
	if _, err := part.Read(d); l.partition == 0 && !errors.Is(err, part.ErrNone) {
		return clearHeader(d, 0, bootCodeBytes, headerMagic)
	}
	return label.Erase(d)
}

// clearHeader zeroes the first n bytes of a header, unless other data has replaced it.
func clearHeader(d block.Disk, at uint64, n int, magic string) error {
	b := make([]byte, headerBytes)
	if err := block.ReadAt(d, b, at); err != nil || !bytes.HasPrefix(b, []byte(magic)) {
		return err
	}
	clear(b[:n])
	return block.WriteAt(d, b, at)
}
