package node

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/drivers/usb/registry"
	"ringo/internal/wait"
	"ringo/node/hostusb"
	"ringo/node/storage/hostdisk"
	"ringo/storage/iso9660"
	"ringo/storage/medium"
)

const (
	// USBWait is how long after its start a node with a USB controller waits for a disk that ringo.yaml
	// names. While a device is being probed, it waits up to DriverWait.
	USBWait = 30 * time.Second
	usbPoll = 500 * time.Millisecond
)

func (n *Node) newUSB() *hostusb.Manager {
	bus := n.host.USB
	if bus == nil {
		bus = &registry.Registry{}
	}
	return hostusb.New(hostusb.Env{Bus: bus, Log: n.Log, Disks: n.Disks, DiskRefusal: n.usbDiskRefusal, Changed: func() { n.VMs.Notify() }})
}

// awaitUSBDisks waits for missing disks, since USB cannot tell when all devices have connected.
func (n *Node) awaitUSBDisks(names ...string) {
	for shown := false; n.host.USB != nil; shown = true {
		probing := slices.ContainsFunc(n.USB.Devices(), func(d registry.Device) bool { return d.Starting })
		n.USB.UpdateDisks()
		names = slices.DeleteFunc(names, func(name string) bool { return name == "" || n.hasDisk(name) })
		if len(names) == 0 || n.Uptime() >= DriverWait || n.Uptime() >= USBWait && !probing {
			return
		}
		if !shown && n.host.Progress != nil {
			n.host.Progress("waiting for USB disks, since these are missing: " + strings.Join(names, ", "))
		}
		if !wait.Sleep(n.life, usbPoll) {
			return
		}
	}
}

// usbDiskRefusal says why no VM gets the USB device of a disk; "" if one may.
func (n *Node) usbDiskRefusal(k hostdisk.Disk) string {
	tx := n.Config.Lock()
	b := tx.Bundle()
	if b == nil {
		tx.Unlock()
		return "the node has no settings"
	}
	vms := n.VMs.DiskUsers(tx)
	tx.Unlock() // the disk may be slow
	if user := n.Disks.UserOf(k.Name, b, vms); user != "" {
		return fmt.Sprintf("its disk %s is used by %s", k.Name, user)
	}
	// Which medium the firmware has booted is not always known, and it may choose another next time.
	_, noSlots := medium.Open(k.Disk)
	if _, _, noImage := iso9660.Find(k.Disk, "BOOT/RINGO"); noSlots == nil || noImage == nil {
		return fmt.Sprintf("its disk %s is a boot medium of Ringo", k.Name)
	}
	if err := n.Disks.CheckForGuest(k); err != nil {
		return err.Error()
	}
	return ""
}

// usbUser names a VM that has a device at the USB controller with an address; "" if none has.
func (n *Node) usbUser(controller string) string {
	for _, d := range n.USB.Devices() {
		if owner := n.USB.Owner(d); owner != "" && d.Controller == controller {
			return fmt.Sprintf("VM %s has its USB device at %s", owner, d.Port())
		}
	}
	return ""
}
