package disks

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"ringo/drivers/ahci"
	"ringo/drivers/nvme"
	"ringo/drivers/pci"
	"ringo/drivers/pvscsi"
	"ringo/drivers/scsi"
	"ringo/drivers/usb/storage"
	"ringo/drivers/virtio/blk"
	virtioscsi "ringo/drivers/virtio/scsi"
	"ringo/storage/block"
)

// Disk is a disk of the machine.
type Disk struct {
	Name   string // such as nvme0n1: by driver, in the order of their addresses
	Driver string
	Device *pci.Device // what it is behind
	block.Disk
	// Reset takes the controller back to its beginning; requests notice nothing but
	// time. It is nil where that cannot be done.
	Reset func() error
}

// List is the machine's disks. It is filled by the drivers of Table.
type List struct {
	mu    sync.Mutex
	disks []Disk
	nvmes int
	blks  int
	sds   int // SCSI, SATA and USB disks
}

// Table returns the drivers, which add their disks to the list.
func (l *List) Table() []pci.Driver {
	return []pci.Driver{
		{Name: "nvme", Match: pci.ByClass(nvme.Class), Start: l.startNVMe},
		{Name: "virtio-blk", Match: blk.Match, Start: l.startBlk},
		{Name: "virtio-scsi", Match: virtioscsi.Match, Start: l.startSCSI("virtio-scsi", virtioscsi.Open)},
		{Name: "pvscsi", Match: pvscsi.Match, Start: l.startSCSI("pvscsi", pvscsi.Open)},
		{Name: "ahci", Match: ahci.Match, Start: l.startAHCI},
	}
}

// All are the disks found, by name.
func (l *List) All() []Disk {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedFunc(slices.Values(l.disks), func(a, b Disk) int { return strings.Compare(a.Name, b.Name) })
}

func (l *List) startNVMe(d *pci.Device) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	n := l.nvmes
	l.nvmes++
	c, err := nvme.Open(d)
	if err != nil {
		return err
	}
	for _, disk := range c.Disks() {
		name := fmt.Sprintf("nvme%dn%d", n, disk.Namespace())
		l.disks = append(l.disks, Disk{Name: name, Driver: "nvme", Device: d, Disk: disk, Reset: c.Reset})
	}
	return c.Skipped()
}

func (l *List) startBlk(d *pci.Device) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	name := "vd" + letters(l.blks)
	l.blks++
	disk, err := blk.Open(d)
	if err != nil {
		return err
	}
	l.disks = append(l.disks, Disk{Name: name, Driver: "virtio-blk", Device: d, Disk: disk, Reset: disk.Reset})
	return nil
}

func (l *List) startSCSI(driver string, open func(*pci.Device) ([]*scsi.Disk, error)) func(*pci.Device) error {
	return func(d *pci.Device) error {
		l.mu.Lock()
		defer l.mu.Unlock()
		disks, err := open(d)
		for _, disk := range disks {
			l.addSD(Disk{Driver: driver, Device: d, Disk: disk, Reset: disk.Reset})
		}
		return err
	}
}

func (l *List) startAHCI(d *pci.Device) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	disks, err := ahci.Open(d)
	for _, disk := range disks {
		l.addSD(Disk{Driver: "ahci", Device: d, Disk: disk, Reset: disk.Reset})
	}
	return err
}

// AddUSB adds the disks at a USB controller. It follows the drivers of Table, so a stick does not
// change the names of other disks.
func (l *List) AddUSB(controller *pci.Device, disks []*storage.Disk) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, disk := range disks {
		l.addSD(Disk{Driver: "usb-storage", Device: controller, Disk: disk})
	}
}

// addSD adds a disk that Linux would call sda, sdb and so on.
func (l *List) addSD(d Disk) {
	d.Name = "sd" + letters(l.sds)
	l.sds++
	l.disks = append(l.disks, d)
}

// letters counts a, b, ... z, aa, ab and so on.
func letters(n int) string {
	last := string(rune('a' + n%26))
	if n < 26 {
		return last
	}
	return letters(n/26-1) + last
}
