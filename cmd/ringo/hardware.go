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
	idle    []string     // storage controllers and NICs without a driver, by kind
	disks   []disks.Disk // found at boot; each is a block.Disk
	nics    []nics.Card  // each is an ether.Link
	iommu   string       // what it is, or none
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
func findHardware(opt options, step func(what, with string)) (*hardware, error) {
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
	usb := []pci.Driver{{Name: "xhci", Match: pci.ByClass(xhci.Class), Start: h.startUSB}}
	table := slices.Concat(usb, h.drives.Table(), nics.Table())
	table = slices.DeleteFunc(table, func(row pci.Driver) bool { return slices.Contains(opt.driverVM, row.Name) })
	for i, row := range table {
		table[i].Start = func(d *pci.Device) error {
			step(d.Address.String(), "driver "+row.Name)
			return row.Start(d)
		}
	}
	// USB comes first: its devices are enumerated while the other drivers start.
	err := errors.Join(pci.Start(free, table[:len(usb)]), pci.Start(free, table[len(usb):]))
	for _, b := range h.usb {
		step(b.controller.Address.String(), "USB devices")
		h.drives.AddUSB(b.controller, b.storage.Disks())
	}
	h.disks, h.nics = h.drives.All(), nics.All()
	h.idle = unsupportedDevices(free, table)
	step("watchdog", "if there is one")
	h.watchdog, h.noWatchdog = watchdog.Open(pci.Host(), devices)
	return h, errors.Join(unconfined, err)
}

// hostDisks returns the disks for the node's configuration.
func (h *hardware) hostDisks() []hostdisk.Disk {
	var all []hostdisk.Disk
	for _, d := range h.disks {
		all = append(all, hostDisk(d))
	}
	return all
}

// report logs the devices found, and why some are unused.
func (h *hardware) report(log *log.Log, silent error) {
	h.early.open(log)
	for _, d := range h.disks {
		i := d.Info()
		log.Infof("disk %s: %q, serial number %q, %d MiB, driver %s", d.Name, i.Model, i.Serial, i.Size>>20, d.Driver)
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
