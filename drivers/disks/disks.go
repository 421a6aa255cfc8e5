package disks

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"ringo/drivers/ahci"
	"ringo/drivers/diskio"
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
	// Name is such as nvme0n1: by driver, in the order of their addresses. For a disk that comes after Watch, it only
	// shows the kind of name.
	Name   string
	Driver string
	Device *pci.Device // what it is behind
	block.Disk
	// Reset takes the controller back to its beginning; requests notice nothing but
	// time. It is nil where that cannot be done.
	Reset func() error
	// Slot says where the disk is plugged in, if that is known. Locate switches the light there, and may be nil.
	Slot   string
	Locate func(on bool) error
}

// List is the machine's disks. It is filled by the drivers of Table. Any goroutine may use it.
type List struct {
	// announcing is held from a change of disks until the observer knows of it, so the observer learns of the changes
	// in their order.
	announcing sync.Mutex

	mu          sync.Mutex
	disks       []Disk
	controllers map[*pci.Device]*controller
	observer    Observer // nil before Watch
	closed      bool
	nvmes       int
	blks        int
	sds         int // SCSI, SATA and USB disks
}

// Table returns the drivers, which add their disks to the list.
func (l *List) Table() []pci.Driver {
	return []pci.Driver{
		{Name: "nvme", Match: pci.ByClass(nvme.Class), Start: l.starter(l.openNVMe)},
		{Name: "virtio-blk", Match: blk.Match, Start: l.starter(l.openBlk)},
		{Name: "virtio-scsi", Match: virtioscsi.Match, Start: l.starter(l.openSCSI("virtio-scsi", virtioscsi.Open))},
		{Name: "pvscsi", Match: pvscsi.Match, Start: l.starter(l.openSCSI("pvscsi", pvscsi.Open))},
		{Name: "ahci", Match: ahci.Match, Start: l.starter(l.openAHCI)},
	}
}

// Drives reports whether a driver of Table is for a device.
func (l *List) Drives(d *pci.Device) bool {
	return slices.ContainsFunc(l.Table(), func(row pci.Driver) bool { return row.Match(d) })
}

// All are the disks that the machine has now, by name.
func (l *List) All() []Disk {
	l.mu.Lock()
	defer l.mu.Unlock()
	return slices.SortedFunc(slices.Values(l.disks), func(a, b Disk) int { return strings.Compare(a.Name, b.Name) })
}

// next returns the next number of a kind of disks.
func (l *List) next(counter *int) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	*counter++
	return *counter - 1
}

// nextSD returns the next of the names sda, sdb and so on.
func (l *List) nextSD() string { return "sd" + letters(l.next(&l.sds)) }

// newDisk describes a disk that is in the slot of its controller.
func newDisk(name, driver string, d *pci.Device, disk block.Disk, reset func() error) Disk {
	k := Disk{Name: name, Driver: driver, Device: d, Disk: disk, Reset: reset, Slot: d.Place()}
	if s := d.Slot(); s != nil && s.HasLight() {
		k.Locate = s.Locate
	}
	return k
}

func (l *List) openNVMe(d *pci.Device) (*driver, error) {
	c, err := nvme.Open(d)
	d.AwaitTurn()
	n := l.next(&l.nvmes) // one that fails keeps its number
	if err != nil {
		return nil, err
	}
	r := &driver{close: c.Close}
	for _, disk := range c.Disks() {
		r.add(newDisk(fmt.Sprintf("nvme%dn%d", n, disk.Namespace()), "nvme", d, disk, c.Reset), disk.Disk)
	}
	return r, c.Skipped()
}

func (l *List) openBlk(d *pci.Device) (*driver, error) {
	disk, err := blk.Open(d)
	d.AwaitTurn()
	name := "vd" + letters(l.next(&l.blks))
	if err != nil {
		return nil, err
	}
	r := &driver{close: disk.Close}
	r.add(newDisk(name, "virtio-blk", d, disk, disk.Reset), disk.Disk)
	return r, nil
}

func (l *List) openSCSI(name string, open func(*pci.Device) ([]*scsi.Disk, error)) opener {
	return func(d *pci.Device) (*driver, error) {
		disks, err := open(d)
		d.AwaitTurn()
		if len(disks) == 0 {
			return nil, err
		}
		r := &driver{}
		r.close = func() error { return closeAll(r.disks) }
		for _, disk := range disks {
			r.add(newDisk(l.nextSD(), name, d, disk, disk.Reset), disk.Disk)
		}
		return r, err
	}
}

// add enters a disk of a controller whose disks share their queues, and so are lost together.
func (r *driver) add(d Disk, io *diskio.Disk) {
	r.disks = append(r.disks, d)
	r.lost, r.checkPresence = io.Lost(), io.CheckPresence
}

func (l *List) openAHCI(d *pci.Device) (*driver, error) {
	a, err := ahci.Open(d)
	d.AwaitTurn()
	if a == nil {
		return nil, err
	}
	r := &driver{close: a.Close, lost: a.Lost()}
	for _, disk := range a.Disks() {
		r.disks = append(r.disks, l.sataDisk(d, a, disk))
	}
	r.watch = func(c *controller) { a.Watch(&sataWatcher{l, c, a}) }
	return r, err
}

func (l *List) sataDisk(d *pci.Device, a *ahci.Adapter, disk *ahci.Disk) Disk {
	k := Disk{Name: l.nextSD(), Driver: "ahci", Device: d, Disk: disk, Reset: disk.Reset, Slot: fmt.Sprintf("port %d of %v", disk.Port, d.Address)}
	if a.HasLights() {
		k.Locate = func(on bool) error { return a.Locate(disk.Port, on) }
	}
	return k
}

// sataWatcher is the ahci.Watcher of one adapter.
type sataWatcher struct {
	list       *List
	controller *controller
	adapter    *ahci.Adapter
}

func (w *sataWatcher) Arrived(disk *ahci.Disk) {
	w.list.add(w.controller, w.list.sataDisk(w.controller.device, w.adapter, disk))
}

func (w *sataWatcher) Left(disk *ahci.Disk) {
	w.list.remove(func(d Disk) bool { return d.Disk == disk }, sataLost)
}

func (w *sataWatcher) Problem(err error) {
	w.list.observing().Warnf("a SATA disk cannot be used: %v", err)
}

// AddUSB adds the disks at a USB controller. It follows the drivers of Table, so a stick does not
// change the names of other disks.
func (l *List) AddUSB(controller *pci.Device, disks []*storage.Disk) {
	for _, disk := range disks {
		d := Disk{Name: l.nextSD(), Driver: "usb-storage", Device: controller, Disk: disk}
		l.mu.Lock()
		l.disks = append(l.disks, d)
		l.mu.Unlock()
	}
}

// letters counts a, b, ... z, aa, ab and so on.
func letters(n int) string {
	last := string(rune('a' + n%26))
	if n < 26 {
		return last
	}
	return letters(n/26-1) + last
}
