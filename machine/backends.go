package machine

import (
	"errors"

	"ringo/devices/dma"
	"ringo/network/ether"
	"ringo/storage/block"
)

// Backends are what a VM has on its PCI bus, in the order of its definition.
type Backends struct {
	Disks []Disk
	NICs  []NIC

	CDROMs []CDROM // they need a Q35
}

// CDROM is a CD drive of the guest.
type CDROM struct {
	Medium block.Disk // nil if it is empty
	// OnEject is called when the guest has ejected the medium, and again at each resume until the
	// medium is changed. It must not wait, and may be nil.
	OnEject func()
}

// Bus is the controller through which the guest sees a disk. All but virtio need a Q35.
type Bus string

// The buses. Empty means BusVirtio.
const (
	BusVirtio Bus = "virtio"
	BusSATA   Bus = "sata"
	BusNVMe   Bus = "nvme"
)

// Model is the device that the guest sees as a NIC. All but virtio need a Q35.
type Model string

// The models. Empty means ModelVirtio.
const (
	ModelVirtio Model = "virtio"
	ModelE1000e Model = "e1000e"
)

// Disk is a disk of the guest.
type Disk struct {
	block.Disk
	// Limited is Disk under the guest's limits, or nil if there are none. Only the guest's device
	// uses it: booting, saving and live migration are not throttled.
	Limited block.Disk

	Name   string // of what is behind it, for people
	Serial string
	Bus    Bus
	Slot   int // on the PCI bus, 1 to 16; 0: that of its position
	// Hold keeps requests that failed until the disk is back; else the guest gets
	// the error.
	Hold bool
	// OnHold is told why each time a request is kept. It must not wait, and may be nil.
	OnHold func(error)
	// InMemory says that the content is in this machine's memory, and so goes with the
	// VM when that is saved.
	InMemory bool
}

// forGuest is the disk that the guest's requests go to.
func (d *Disk) forGuest() block.Disk {
	if d.Limited != nil {
		return d.Limited
	}
	return d.Disk
}

// Release closes the disk with its limiter.
func (d *Disk) Release() (err error) {
	if d.Limited != nil {
		err = d.Limited.Close()
	}
	return errors.Join(err, d.Close())
}

// NIC is a NIC of the guest.
type NIC struct {
	ether.Link
	MAC   ether.MAC
	Model Model
	Slot  int // on the PCI bus, 17 to 24; 0: that of its position
}

// Unplug gives back what is behind the NICs: no more frames reach the guest,
// and others can have their addresses.
func (c *Backends) Unplug() error {
	var errs []error
	for _, n := range c.NICs {
		errs = append(errs, n.Close())
	}
	c.NICs = nil
	return errors.Join(errs...)
}

// Close gives back what is behind the devices. Disks come last: they wait for their
// requests.
func (c *Backends) Close() error {
	errs := []error{c.Unplug()}
	for _, d := range c.Disks {
		errs = append(errs, d.Release())
	}
	for _, d := range c.CDROMs {
		if d.Medium != nil {
			errs = append(errs, d.Medium.Close())
		}
	}
	*c = Backends{}
	return errors.Join(errs...)
}

func (c *Config) dmaHost() dma.Host {
	return dma.Host{Memory: c.Memory, Clock: c.Clock, Budget: c.Budget, Meter: c.Meter, Log: c.Log, Failed: c.Failed}
}
