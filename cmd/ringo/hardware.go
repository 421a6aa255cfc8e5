package main

import (
	"errors"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/drivers/acpipm"
	"ringo/drivers/disks"
	"ringo/drivers/iommu"
	"ringo/drivers/nics"
	"ringo/drivers/passthrough"
	"ringo/drivers/pci"
	"ringo/drivers/screen"
	"ringo/drivers/usb/registry"
	"ringo/drivers/usb/xhci"
	"ringo/drivers/watchdog"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/network"
	"ringo/node/storage/hostdisk"
	"ringo/nucleus"
)

// hardware holds the devices that Ringo drives.
type hardware struct {
	idle    []string                     // storage controllers and NICs without a driver, by kind
	disks   func() ([]disks.Disk, error) // waits for those that are found at the start; the error is that of their drivers
	nics    []nics.Card                  // each is an ether.Link
	iommu   string                       // what it is, or none
	pci     *passthrough.Host
	early   earlyLog // for messages from before the node exists
	plugged plugged

	drives   disks.List // the disks that there are now
	slots    []*pci.Slot
	confiner *iommu.System // nil unless the IOMMU is in use

	mu      sync.Mutex // protects the two lists below, which are replaced, never changed
	devices []*pci.Device
	unbound []*pci.Device // that node.pci has taken from their drivers

	usb        []*usbBus
	usbDevices registry.Registry
	keyboards  *keyboards

	confined   bool                   // the IOMMU is in use
	iommuFault atomic.Pointer[string] // the first fault

	watchdog   *watchdog.Watchdog
	noWatchdog error // why there is none
}

// findHardware starts the drivers of all devices found. A device whose driver fails stays unused,
// and the error says why. An IOMMU is used unless it is disabled. step is called before each driver
// starts.
//
// After a live restart guests stand still meanwhile. So the drivers start side by side, and the disks' are not awaited.
func findHardware(opt options, live bool, step func(what, with string)) (*hardware, error) {
	var nics nics.List
	h := &hardware{keyboards: newKeyboards()}
	step("IOMMU", "if there is one")
	found, unconfined := iommu.Host(opt.iommu, func(line string) {
		h.iommuFault.CompareAndSwap(nil, &line)
		h.early.errorf(line)
	})
	h.confined, h.confiner = found.System != nil, found.System
	devices := found.Devices
	h.devices, h.iommu, h.pci = devices, found.About, passthrough.NewHost(found, opt.iommu)
	markScreen(devices, uint64(screen.Framebuffer()))
	if !opt.noHotplug {
		h.slots = pci.Slots(found.Buses, devices, h.isOwnDisk)
	}
	free := unreserved(devices, bootSettings())
	usb := usable([]pci.Driver{{Name: "xhci", Match: pci.ByClass(xhci.Class), Start: h.startUSB}}, opt, step)
	storage, network := usable(h.drives.Table(), opt, step), usable(nics.Table(), opt, step)
	h.idle = unsupportedDevices(free, slices.Concat(usb, storage, network))
	// USB comes first: its devices are enumerated while the other drivers start.
	err := pci.Start(free, usb)
	if live {
		h.disks = sync.OnceValues(func() ([]disks.Disk, error) {
			err := pci.StartTogether(free, storage)
			return h.listDisks(step), err
		})
		err = errors.Join(err, pci.StartTogether(free, network))
	} else {
		err = errors.Join(err, pci.Start(free, slices.Concat(storage, network)))
		all := h.listDisks(step)
		h.disks = func() ([]disks.Disk, error) { return all, nil }
	}
	h.nics = nics.All()
	step("watchdog", "if there is one")
	h.watchdog, h.noWatchdog = watchdog.Open(pci.Host(), devices)
	return h, errors.Join(unconfined, err)
}

// usable returns the drivers of a table that the options do not leave to driver VMs. Each calls step before it starts.
func usable(table []pci.Driver, opt options, step func(what, with string)) []pci.Driver {
	table = slices.DeleteFunc(table, func(row pci.Driver) bool { return slices.Contains(opt.driverVM, row.Name) })
	for i, row := range table {
		table[i].Start = func(d *pci.Device) error {
			step(d.Address.String(), "driver "+row.Name)
			return row.Start(d)
		}
	}
	return table
}

// listDisks waits for the USB disks, and returns them with those of the other drivers.
func (h *hardware) listDisks(step func(what, with string)) []disks.Disk {
	for _, b := range h.usb {
		step(b.controller.Address.String(), "USB devices")
		h.drives.AddUSB(b.controller, b.storage.Disks())
	}
	return h.drives.All()
}

// firstDisks returns the disks that were found at the start.
func (h *hardware) firstDisks() []disks.Disk {
	all, _ := h.disks() // hostDisks logs the error
	return all
}

// hostDisks returns the disks for the node's configuration.
func (h *hardware) hostDisks() (all []hostdisk.Disk) {
	found, err := h.disks()
	if err != nil {
		h.early.errorf("not everything in this machine can be used: " + err.Error())
	}
	for _, d := range found {
		all = append(all, hostDisk(d))
	}
	return all
}

// reportDisks logs the disks that were found at the start.
func (h *hardware) reportDisks(log *log.Log) {
	for _, d := range h.firstDisks() {
		i := d.Info()
		log.Infof("disk %s: %q, serial number %q, %d MiB, driver %s", d.Name, i.Model, i.Serial, i.Size>>20, d.Driver)
	}
}

// report logs the devices found, and why some are unused. The disks of a live start are logged when they are there.
func (h *hardware) report(log *log.Log, live bool, silent error) {
	h.early.open(log)
	if !live {
		h.reportDisks(log)
	}
	for _, c := range h.nics {
		link := "no link yet"
		if c.Up() {
			link = "link up"
		}
		log.Infof("NIC %s: address %v, %s, driver %s", c.Name, c.MAC, link, c.Driver)
	}
	if len(h.idle) > 0 {
		log.Warnf("Ringo has no driver for: %s", strings.Join(h.idle, ", "))
	}
	if len(nucleus.ACPITables()) == 0 {
		log.Warnf("the firmware has no ACPI tables: one processor is used, and only devices with message-signalled interrupts")
	}
	if silent != nil {
		log.Errorf("not everything in this machine can be used: %v", silent)
	}
}

// hostNICs returns the NICs for the node's configuration.
func (h *hardware) hostNICs() []network.NIC {
	var list []network.NIC
	for _, c := range h.nics {
		list = append(list, network.NIC{Name: c.Name, Driver: c.Driver, PCI: c.Device.Address.String(), MAC: c.MAC, Link: c.Link})
	}
	return list
}

// closeTime is how long the disks may take to flush their caches. Their drivers
// allow the same time.
const closeTime = time.Minute

// powerOff closes the disks and switches the machine off.
func (h *hardware) powerOff(pm *acpipm.PM) {
	h.closeDisks()
	h.armWake()
	pm.PreparePowerOff()
	nucleus.PowerOff()
}

// restart closes the disks and reboots the machine.
func (h *hardware) restart() {
	h.closeDisks()
	nucleus.Reboot()
}

func (h *hardware) closeDisks() {
	var closed sync.WaitGroup
	closed.Go(h.drives.Close)
	for _, d := range h.usbDisks() {
		closed.Go(func() { _ = d.Close() })
	}
	all := make(chan struct{})
	go func() {
		closed.Wait()
		close(all)
	}()
	select {
	case <-all:
	case <-time.After(closeTime):
	}
}

// warnLinkDown warns of networks none of whose uplinks has a link after network.LinkTime.
func warnLinkDown(n *node.Node) {
	time.Sleep(network.LinkTime)
	for _, name := range n.Networks.Linkless() {
		n.Log.Warnf("network %s reaches nobody outside: none of its NICs has a link. Look at the cable and the switch; nic list shows them", name)
	}
}
