package machine

import (
	"cmp"
	"errors"

	"ringo/devices/diskerror"
	"ringo/devices/dma"
	"ringo/devices/scsi"
	"ringo/internal/passthrough"
	"ringo/internal/scsiring"
	"ringo/internal/usbdev"
	"ringo/network/ether"
	"ringo/storage/block"
)

// Backends are the host side of a VM's disks, NICs and CD drives, in the order of its definition.
type Backends struct {
	Disks []Disk
	NICs  []NIC

	// These need a Q35.
	CDROMs   []CDROM
	CDROMBus Bus                    // BusVirtioSCSI, or else they are on SATA
	PCI      passthrough.Assignment // the host's devices, or nil
	USB      usbdev.Assignment      // likewise
	// SCSIRings are the queues that a driver VM serves with those devices. Close leaves them open.
	SCSIRings []*scsiring.Queue
}

// CDROM is a CD drive of the guest.
type CDROM struct {
	Medium block.Disk // nil if it is empty
	// OnEject is called when the guest has ejected the medium, and again at each resume until the
	// medium is changed. It must not block, and may be nil.
	OnEject func()
}

// Bus is the controller through which the guest sees a disk. All but virtio need a Q35.
type Bus string

// The buses. Empty means BusVirtio.
const (
	BusVirtio Bus = "virtio"
	BusSATA   Bus = "sata"
	BusNVMe   Bus = "nvme"
	// The disks of these that have the same slot share a controller.
	BusVirtioSCSI Bus = "virtio-scsi"
	BusPVSCSI     Bus = "pvscsi"
)

// IsSCSI reports whether the bus's controller holds many disks.
func (b Bus) IsSCSI() bool { return b == BusVirtioSCSI || b == BusPVSCSI }

// Model is the device that the guest sees as a NIC. All but virtio need a Q35.
type Model string

// The models. Empty means ModelVirtio.
const (
	ModelVirtio  Model = "virtio"
	ModelE1000e  Model = "e1000e"
	ModelVmxnet3 Model = "vmxnet3"
)

// SCSIAddress is the target and the LUN of a disk.
type SCSIAddress = scsi.Address

// Disk is a disk of the guest.
type Disk struct {
	block.Disk
	// Limited is the same disk behind the guest's I/O limits, or nil if there are none. Only the guest's device uses
	// it: booting, saving and live migration are not throttled.
	Limited block.Disk

	Name   string // of the backend, for messages
	Serial string
	Bus    Bus
	Slot   int // on the PCI bus, 1 to 16; 0: by its position in the list
	// Place names the disk in RequestEjects and Unplug. It is needed only on a SCSI bus, and is then above all slots.
	Place int
	// These are for a disk on a SCSI bus.
	Address         SCSIAddress
	Vendor, Product string
	WWN             []byte

	diskerror.Policy
	// TimesOut says that the guest's driver gives up a request that takes long. So the guest must not run while a
	// request is held for lack of space.
	TimesOut bool
	// InMemory is true if the content is in the host's memory, and so is saved with the VM.
	InMemory bool
}

func (d *Disk) place() int { return cmp.Or(d.Place, d.Slot) }

// forGuest returns the disk that receives the guest's requests.
func (c *Config) forGuest(d *Disk) block.Disk { return c.gated(cmp.Or(d.Limited, d.Disk)) }

// gated puts a disk, which may be nil, behind the output gate. A CD needs that so that no checkpoint
// waits for its reads.
func (c *Config) gated(disk block.Disk) block.Disk {
	if c.Output != nil && disk != nil {
		return c.Output.Disk(disk)
	}
	return disk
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
	Slot  int // on the PCI bus, 17 to 24; 0: by its position in the list
	// SlotNumber and OnBoardIndex are what the ACPI tables say of its slot. Linux names the NIC after them. 0 is the default.
	SlotNumber, OnBoardIndex int
	// With a Bus, the guest finds the NIC at that bus and Device, behind a bridge. It still takes up its Slot.
	Bus, Device int
	// Coalesce batches what a busy guest sends. It is for a virtio NIC that is never plugged or unplugged.
	Coalesce bool
}

// Unplug closes the NICs' links: no more frames reach the guest, and their addresses become free.
func (c *Backends) Unplug() error {
	var errs []error
	for _, n := range c.NICs {
		errs = append(errs, n.Close())
	}
	c.NICs = nil
	return errors.Join(errs...)
}

// Close closes all backends. Disks come last, since they wait for their requests.
func (c *Backends) Close() error {
	errs := []error{c.Unplug()}
	if c.USB != nil {
		errs = append(errs, c.USB.Close())
	}
	if c.PCI != nil {
		errs = append(errs, c.PCI.Close())
	}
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
	return dma.Host{Memory: c.Memory, Clock: c.Clock, Budget: c.Budget, Meter: c.Meter, PollOffer: c.PollOffer, Log: c.Log, Failed: c.Failed}
}
