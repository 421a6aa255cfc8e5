package storage

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/drivers/scsi"
	"ringo/drivers/usb"
	"ringo/storage/block"
)

const (
	// enumerationTime is how long the start waits for devices of which none is mass storage.
	enumerationTime = 5 * time.Second
	// startTime is how long it waits at most.
	startTime = enumerationTime + commandTimeout
	// scanDelay is the pause before a device's first command, as in Linux.
	scanDelay = time.Second
)

// Match reports whether a device is mass storage with the Bulk-Only Transport.
func Match(d *usb.Device) bool {
	_, _, _, ok := find(d)
	return ok
}

// Set is the mass storage devices of one controller.
type Set struct {
	began   time.Time
	settled chan struct{}

	mu      sync.Mutex
	devices []*device // the latest device at each port, whether or not it is probed
}

// NewSet returns the set of a controller that has just been started.
func NewSet() *Set { return &Set{began: time.Now(), settled: make(chan struct{})} }

// Settled is the usb.Host's function of that name, for the controller's first start.
func (s *Set) Settled() { close(s.settled) }

// Disks waits for the devices that were connected at the start, and returns their disks by port and LUN. For devices
// that are plugged in later, use DisksOf.
func (s *Set) Disks() (all []*Disk) {
	s.await(enumerationTime)
	s.mu.Lock()
	seen := len(s.devices) > 0
	s.mu.Unlock()
	if seen {
		s.await(startTime)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.devices {
		all = append(all, d.disks...)
	}
	slices.SortStableFunc(all, func(a, b *Disk) int { return cmp.Compare(a.Port, b.Port) })
	return all
}

func (s *Set) await(limit time.Duration) {
	select {
	case <-s.settled:
	case <-time.After(limit - time.Since(s.began)):
	}
}

// DisksOf returns the disks of a device that is ready.
func (s *Set) DisksOf(u *usb.Device) (all []block.Disk) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d := s.find(u); d != nil {
		for _, k := range d.disks {
			all = append(all, k)
		}
	}
	return all
}

// Drive is the usb.Host's function of that name, for a device that matches. It reports what the
// device has: a number of disks, and why other logical units are not used.
func (s *Set) Drive(u *usb.Device, report func(disks int, unused error)) error {
	d := s.enter(u)
	t, err := openTransport(u)
	if err != nil {
		return err
	}
	if len(d.disks) > 0 {
		return d.resume(t)
	}
	time.Sleep(scanDelay)
	disks, unused, err := d.probe(t)
	if err != nil {
		return err
	}
	report(len(disks), unused)
	if len(disks) == 0 {
		return nil
	}
	s.mu.Lock()
	d.disks, d.transport = disks, t
	s.mu.Unlock()
	u.Ready()
	go d.run()
	return <-t.released
}

// find returns the known device for u. It returns nil if u was just plugged in, or has returned from a VM. The caller
// holds mu.
func (s *Set) find(u *usb.Device) *device {
	for _, d := range s.devices {
		if d.unplugged == u.Unplugged && d.revoked == u.Revoked {
			return d
		}
	}
	return nil
}

// enter returns the device for u, and creates it if necessary. The device stays the same across port resets.
func (s *Set) enter(u *usb.Device) *device {
	s.mu.Lock()
	defer s.mu.Unlock()
	d := s.find(u)
	if d == nil {
		d = newDevice(u)
		s.devices = append(slices.DeleteFunc(s.devices, func(o *device) bool { return o.port == d.port }), d)
	}
	return d
}

// probe makes a disk of each logical unit that is one.
func (d *device) probe(t *transport) (disks []*Disk, unused, err error) {
	d.serial = t.device.Serial()
	var reasons []string
	luns, deadline := t.luns(), time.Now().Add(mediumTime)
	for lun := range uint8(luns) {
		u, err := t.probe(lun, scsi.ProbeBasic, deadline, d.fatal)
		switch {
		case errors.Is(err, errTransport):
			return nil, nil, err
		case err != nil:
			reasons = append(reasons, fmt.Sprintf("LUN %d: %v", lun, err))
			continue
		}
		u.Queues, u.Serial = 1, d.serial
		if lun > 0 && d.serial != "" {
			u.Serial += fmt.Sprintf("-lun%d", lun)
		}
		disks = append(disks, &Disk{Port: d.port, device: d, lun: lun, info: u.Info, removable: u.Removable})
	}
	if len(reasons) > 0 {
		unused = errors.New(strings.Join(reasons, "; "))
	}
	return disks, unused, nil
}
