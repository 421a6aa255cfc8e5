package node

import (
	"errors"
	"fmt"
	"slices"

	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/pool"
	"ringo/storage/state"
)

// A guest can write the header of a pool or of settings to its own disk. So a header alone
// never makes the node use a device. It takes a value that no guest can know: the pool's
// random ID, or the seal of the settings.

// header is what a disk or partition holds of Ringo's.
type header struct {
	at       location
	pool     bool
	poolID   string
	settings bool
}

// peek opens a location for reading beside its user, whose requests Close does not wait for.
func (l location) peek() (block.Disk, error) {
	if l.partition == 0 {
		return part.New(l.disk.Disk, 0, l.disk.Info().Size)
	}
	return partition(l.disk, l.partition)
}

func readHeader(l location, d block.Disk) (h header, err error) {
	h.at = l
	if h.pool, h.poolID, err = pool.Probe(d); err == nil {
		h.settings, _, err = state.Probe(d)
	}
	return h, err
}

// headersIn finds the pools and settings in a location and, for a whole disk, in its partitions.
func headersIn(l location) (all []header, err error) {
	add := func(l location, d block.Disk, openErr error) {
		if openErr != nil {
			err = errors.Join(err, openErr)
			return
		}
		h, readErr := readHeader(l, d)
		if err = errors.Join(err, readErr, d.Close()); h.pool || h.settings {
			all = append(all, h)
		}
	}
	d, openErr := l.peek()
	if add(l, d, openErr); l.partition != 0 {
		return all, err
	}
	if t, tableErr := part.Read(l.disk.Disk); tableErr == nil {
		for _, p := range t.Partitions {
			d, openErr := p.Open(l.disk.Disk)
			add(location{l.disk, p.Number}, d, openErr)
		}
	}
	return all, err
}

// headers finds the pools and settings on all disks that can be read.
func (s *drives) headers() (all []header) {
	disks := s.disks()
	for i := range disks {
		found, _ := headersIn(location{&disks[i], 0})
		all = append(all, found...)
	}
	return all
}

// forGuest opens a device for a VM, unless it holds a pool or settings.
func (s *drives) forGuest(name, user string, readOnly bool) (*block.Handle, error) {
	if s.known.lost && !isStable(name) {
		return nil, fmt.Errorf("%w: %s may mean another disk than it did, since the settings in node.state, which remember that, cannot be read; "+
			"repair node.state, or write a stable name from disk list in ringo.yaml", ErrNoDevice, name)
	}
	l, err := s.find(name)
	if err != nil {
		return nil, err
	}
	d, err := s.openAt(l, user, readOnly)
	if err != nil {
		return nil, err
	}
	if err := s.checkForGuest(name, l); err != nil {
		return nil, errors.Join(err, d.Close())
	}
	s.update(func(v *inventory) {
		if !slices.Contains(v.Guests, name) {
			v.Guests = append(v.Guests, name)
		}
	})
	s.share(d, l.disk.Disk, user)
	return d, nil
}

// checkForGuest refuses a device with a header, unless a guest has written that.
func (s *drives) checkForGuest(name string, l location) error {
	v := s.inventory()
	given := slices.Contains(v.Guests, name) || s.guestOwns(l)
	found, err := headersIn(l)
	if err != nil && !given && len(found) == 0 {
		return fmt.Errorf("%s may hold a pool or settings, and cannot be read: %w", name, err)
	}
	for _, h := range found {
		if given && !slices.ContainsFunc(v.Pools, func(r poolRecord) bool { return r.ID == h.poolID }) {
			continue
		}
		what := "a node's settings"
		if h.pool {
			what = "a storage pool"
		}
		return fmt.Errorf("%w: %s holds %s, so no VM gets it; name another device from disk list, or, if that may be lost, clear it with: ringoctl disk wipe %s",
			ErrInUse, describe(s.disks(), h.at), what, h.at)
	}
	return nil
}

// findPool gives the device of a pool: the one with the header that the pool had last time,
// else the one that ringo.yaml names.
func (s *drives) findPool(name, device string) (location, error) {
	l, err := s.find(device)
	known := s.inventory().Pools
	i := slices.IndexFunc(known, func(r poolRecord) bool { return r.Name == name && r.Device == device })
	isIt := func(h header) bool { return i >= 0 && h.poolID == known[i].ID }
	if err == nil {
		if i < 0 {
			return l, nil
		}
		if here, _ := headersIn(l); slices.ContainsFunc(here, isIt) {
			return l, nil
		}
	}
	var same []location
	for _, h := range s.headers() {
		if isIt(h) {
			same = append(same, h.at)
		} else if err != nil && h.pool && s.user(h.at.String()) == "" && !s.guestOwns(location{h.at.disk, 0}) && !s.guestOwns(h.at) {
			err = fmt.Errorf("%w; %s holds a pool that is not in use", err, describe(s.disks(), h.at))
		}
	}
	if len(same) == 1 {
		return same[0], nil
	}
	return l, err
}

// notePool remembers the header of a pool that was opened. Its device is no longer a guest's.
func (s *drives) notePool(name, device string, l location, d block.Disk) {
	_, id, _ := pool.Probe(d) // the pool has just been read
	s.update(func(v *inventory) {
		v.Guests = slices.DeleteFunc(v.Guests, func(guest string) bool {
			at, err := s.find(guest)
			return err == nil && at.overlaps(l)
		})
		if r := (poolRecord{name, device, id}); id != "" && !slices.Contains(v.Pools, r) {
			v.Pools = append(slices.DeleteFunc(v.Pools, func(o poolRecord) bool { return o.Name == name }), r)
		}
	})
}
