package node

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"ringo/api/advice"
	"ringo/drivers/usb/registry"
	"ringo/internal/wait"
	"ringo/node/hostusb"
	"ringo/node/storage/hostdisk"
	"ringo/storage/block"
	"ringo/storage/iso9660"
	"ringo/storage/medium"
	"ringo/storage/part"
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
	probed := &probedDisk{Disk: k.Disk}
	k.Disk = probed
	if isBootMedium(probed) {
		return fmt.Sprintf("its disk %s is a boot medium of Ringo", k.Name)
	}
	if err := n.Disks.CheckForGuest(k); err != nil {
		return advice.Text(err)
	}
	if probed.err != nil {
		return fmt.Sprintf("its disk %s may be the node's, and cannot be read: %v", k.Name, probed.err)
	}
	return ""
}

func isBootMedium(d block.Disk) bool {
	r := block.Reader(d)
	_, noSlots := medium.Open(d)
	if _, _, noImage := iso9660.Find(d, "BOOT/RINGO"); noSlots == nil || noImage == nil || medium.IsFATBoot(r) {
		return true
	}
	t, err := part.Read(d)
	return err == nil && slices.ContainsFunc(t.Partitions, func(p part.Partition) bool {
		return medium.IsFATBoot(io.NewSectionReader(r, int64(p.Start), int64(p.Size)))
	})
}

// probedDisk keeps the first I/O error, which the reader of a format takes for another format, and fails all
// later requests with it. It is for one goroutine, and waits for each request.
type probedDisk struct {
	block.Disk
	err error
}

// Submit implements block.Disk.
func (d *probedDisk) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		if r.Err = d.err; r.Err == nil {
			r.Err = block.Do(d.Disk, new(*r))
		}
		if !errors.Is(r.Err, block.ErrRange) {
			d.err = r.Err
		}
	}
	block.FinishAll(batch)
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
