package hostdisk

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/node/errdefs"
	"ringo/node/inventory"
	"ringo/node/seal"
	"ringo/storage/block"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/part"
	"ringo/storage/pool"
	"ringo/storage/state"
)

// A guest can write the header of a pool or of settings to its own disk. So a header alone
// never makes the node use a device. It takes a value that no guest can know: the pool's
// random ID, or the seal of the settings.

// Header is what a disk or partition holds of Ringo's.
type Header struct {
	At       Location
	pool     bool
	poolID   string
	lun      slab.Header // of a disk of a cluster pool
	Settings bool
	// sealed says that the partition is encrypted. Without its key, only the partition table tells what it is for.
	sealed bool
}

// LUN returns the ID that the location has in a local pool or a cluster pool, or 0.
func (h *Header) LUN() uint64 { return uint64(h.lun.LUN) }

// Peek opens a location for reading beside its user, whose requests Close does not wait for.
func (l Location) Peek() (block.Disk, error) {
	if l.partition == 0 {
		return part.New(l.disk.Disk, 0, l.disk.Info().Size)
	}
	return partition(l.disk, l.partition)
}

func readHeader(l Location, d block.Disk) (h Header, err error) {
	h.At = l
	// The second copies of the other headers would lie in a LUN's slabs, where a guest can write anything.
	if beginsWith(d, slab.Magic) {
		return withLUNHeader(h, d)
	}
	if h.pool, h.poolID, err = pool.Probe(d); err == nil {
		h.Settings, _, err = state.Probe(d)
	}
	if err != nil || h.pool || h.Settings {
		return h, err
	}
	return withLUNHeader(h, d)
}

func beginsWith(d block.Disk, magic string) bool {
	first := make([]byte, d.Info().Sector)
	return block.ReadAt(d, first, 0) == nil && bytes.HasPrefix(first, []byte(magic))
}

// withLUNHeader completes h by the header of a local pool's or cluster pool's disk, if d has one.
func withLUNHeader(h Header, d block.Disk) (_ Header, err error) {
	switch lun, failed := slab.ReadHeader(d); {
	case failed == nil:
		h.pool, h.lun = true, *lun
	case errors.Is(failed, slab.ErrDamaged) || errors.Is(failed, slab.ErrNewer):
		h.pool = true
	case !errors.Is(failed, slab.ErrNone):
		err = failed
	}
	return h, err
}

// headersIn finds the pools and settings in a location and, for a whole disk, in its partitions.
func headersIn(l Location) (all []Header, err error) {
	add := func(l Location, sealed bool, d block.Disk, openErr error) {
		if openErr != nil {
			err = errors.Join(err, openErr)
			return
		}
		h, readErr := readHeader(l, d)
		h.sealed = sealed
		err = errors.Join(err, readErr, d.Close())
		if h.pool || h.Settings || h.sealed {
			all = append(all, h)
		}
	}
	var partitions []part.Partition
	if t, tableErr := part.Read(l.disk.Disk); tableErr == nil {
		partitions = t.Partitions
	}
	sealed := slices.ContainsFunc(partitions, func(p part.Partition) bool { return p.Number == l.partition && seal.IsSealed(p) })
	d, openErr := l.Peek()
	add(l, sealed, d, openErr)
	if l.partition != 0 {
		return all, err
	}
	for _, p := range partitions {
		d, openErr := l.disk.key.OpenPartition(l.disk.Disk, p)
		add(Location{l.disk, p.Number}, seal.IsSealed(p), d, openErr)
	}
	return all, err
}

// Headers finds the pools and settings on all disks that can be read.
func (s *Disks) Headers() (all []Header) {
	disks := s.List()
	for i := range disks {
		if !isLaterPath(disks, i) {
			found, _ := headersIn(Location{&disks[i], 0})
			all = append(all, found...)
		}
	}
	return all
}

// OpenForGuest opens a device for a VM, unless it holds a pool or settings.
func (s *Disks) OpenForGuest(name, user string, readOnly bool) (*block.Handle, error) {
	l, d, err := s.openNamed(name, user, readOnly)
	if err != nil {
		return nil, err
	}
	if err := s.checkForGuest(name, l); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	s.inventory.Update(func(v *inventory.Inventory) {
		if !slices.Contains(v.Guests, name) {
			v.Guests = append(v.Guests, name)
		}
	})
	s.Share(d, l.disk.Disk, user)
	return d, nil
}

// openNamed opens a device whose content cannot show that it is the right one.
func (s *Disks) openNamed(name, user string, readOnly bool) (l Location, d *block.Handle, err error) {
	if s.inventory.Lost && !IsStable(name) {
		return l, nil, fmt.Errorf("%w: %s may mean another disk than it did, since the settings in node.state, which remember that, cannot be read; "+
			"repair node.state, or write a stable name from disk list in ringo.yaml", errdefs.ErrNoDevice, name)
	}
	if l, err = s.Find(name); err == nil {
		d, err = s.Open(l, user, readOnly)
	}
	return l, d, err
}

// OpenForSwap opens a device as the node's swap, unless it holds a pool or settings.
func (s *Disks) OpenForSwap(name string) (*block.Handle, error) {
	l, d, err := s.openNamed(name, SwapUser, false)
	if err != nil {
		return nil, err
	}
	found, err := headersIn(l)
	if len(found) > 0 {
		err = s.occupied(found[0], "it cannot be swap")
	}
	if err != nil {
		return nil, errors.Join(err, d.Close())
	}
	return d, nil
}

// checkForGuest refuses a device with a header, unless a guest has written that.
func (s *Disks) checkForGuest(name string, l Location) error {
	if err := s.checkNotBoot(l, "a VM"); err != nil {
		return err
	}
	v := s.inventory.Get()
	given := slices.Contains(v.Guests, name) || s.guestOwns(l)
	found, err := headersIn(l)
	if err != nil && !given && len(found) == 0 {
		return fmt.Errorf("%s may hold a pool or settings, and cannot be read: %w", name, err)
	}
	for _, h := range found {
		if given && !slices.ContainsFunc(v.Pools, func(r inventory.Pool) bool { return r.ID == h.poolID }) {
			continue
		}
		return s.occupied(h, "no VM gets it")
	}
	return nil
}

// occupied is the refusal of a device with a header.
func (s *Disks) occupied(h Header, so string) error {
	what := "a node's settings"
	wiped := h.At
	switch {
	case h.sealed:
		what, wiped = "a node's sealed data", h.At.Whole()
	case h.pool:
		what = "a storage pool"
	}
	err := fmt.Errorf("%w: %s holds %s, so %s", errdefs.ErrInUse, describe(s.List(), h.At), what, so)
	return errcode.WithRemedy(err, remedy.WipeDisk.For(wiped.String()))
}

// FindPool gives the device of a pool: the one with the header that the pool had last time,
// else the one that ringo.yaml names.
func (s *Disks) FindPool(name, device string) (Location, error) {
	l, err := s.Find(device)
	known := s.inventory.Get().Pools
	i := slices.IndexFunc(known, func(r inventory.Pool) bool { return r.Name == name && r.Device == device })
	isIt := func(h Header) bool { return i >= 0 && h.poolID == known[i].ID }
	if err == nil {
		if i < 0 {
			return l, nil
		}
		if here, _ := headersIn(l); slices.ContainsFunc(here, isIt) {
			return l, nil
		}
	}
	var same []Location
	for _, h := range s.Headers() {
		if isIt(h) {
			same = append(same, h.At)
		} else if err != nil && h.pool && s.user(h.At.String()) == "" && !s.guestOwns(Location{h.At.disk, 0}) && !s.guestOwns(h.At) {
			err = fmt.Errorf("%w; %s holds a pool that is not in use", err, describe(s.List(), h.At))
		}
	}
	if len(same) == 1 {
		return same[0], nil
	}
	return l, err
}

// NotePool remembers the header of a pool that was opened. Its device is no longer a guest's.
func (s *Disks) NotePool(name, device string, l Location, d block.Disk) {
	_, id, _ := pool.Probe(d) // the pool has just been read
	s.inventory.Update(func(v *inventory.Inventory) {
		s.forgetGuests(v, l)
		if id != "" {
			setPool(v, inventory.Pool{Name: name, Device: device, ID: id})
		}
	})
}

func setPool(v *inventory.Inventory, r inventory.Pool) {
	if !slices.Contains(v.Pools, r) {
		v.Pools = append(slices.DeleteFunc(v.Pools, func(o inventory.Pool) bool { return o.Name == r.Name }), r)
	}
}

// forgetGuests notes that a location is no guest's any more.
func (s *Disks) forgetGuests(v *inventory.Inventory, l Location) {
	v.Guests = slices.DeleteFunc(v.Guests, func(guest string) bool {
		at, err := s.Find(guest)
		return err == nil && at.overlaps(l)
	})
}

// OpenLUN opens the disk or partition whose header has a LUN's random ID, whatever its name is by now. Without an ID it
// opens the one of a name.
func (s *Disks) OpenLUN(name string, id uint64, user string) (Location, *block.Handle, error) {
	l, err := s.Find(name)
	if id != 0 {
		same := s.withLUN(id)
		switch named := err == nil && slices.ContainsFunc(same, func(h Header) bool { return h.At.overlaps(l) }); {
		case len(same) == 0:
			return l, nil, fmt.Errorf("%w: no disk has the header that %s had", errdefs.ErrNoDevice, name)
		case len(same) > 1 && !(named && IsStable(name)):
			return l, nil, fmt.Errorf("%w: %s and %s both have its header, and one may be an outdated clone; remove or wipe that", errdefs.ErrInUse, same[0].At, same[1].At)
		case len(same) == 1:
			l, err = same[0].At, nil
		}
	}
	if err != nil {
		return l, nil, err
	}
	d, err := s.openErasable(l, user)
	if err == nil && id != 0 {
		s.inventory.Update(func(v *inventory.Inventory) { s.forgetGuests(v, l) })
	}
	return l, d, err
}

// withLUN finds the headers that have the ID of a cluster pool's LUN.
func (s *Disks) withLUN(id uint64) []Header {
	return slices.DeleteFunc(s.Headers(), func(h Header) bool { return uint64(h.lun.LUN) != id })
}

// emptyEdge is how many bytes at each end of an empty device are zero.
const emptyEdge = 1 << 20

// CheckEmpty looks where file systems, partition tables and pools begin and end.
func CheckEmpty(d block.Disk) error {
	size := d.Info().Size
	n := min(emptyEdge, size)
	for _, off := range []uint64{0, size - n} {
		p := make([]byte, n)
		if err := block.ReadAt(d, p, off); err != nil {
			return err
		}
		if bytes.Count(p, []byte{0}) < len(p) { // much faster than the search below
			i := bytes.IndexFunc(p, func(r rune) bool { return r != 0 })
			return fmt.Errorf("%w: there is data at byte %d", ErrNotEmpty, off+uint64(i))
		}
	}
	return nil
}

// ErrNotEmpty says that there is data where a pool or settings were to be created.
var ErrNotEmpty = errcode.Conflict.New("the device is not empty", "ask for it with erase if the data may be lost")
