package main

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/drivers/pci"
	"ringo/drivers/ps2"
	"ringo/drivers/usb"
	"ringo/drivers/usb/hid"
	"ringo/drivers/usb/xhci"
	"ringo/node/log"
)

// maxTyped limits the unread keys.
const maxTyped = 1024

// keyboards merges the input of all keyboards, including hot-plugged ones.
type keyboards struct {
	log   *log.Log
	usb   *log.Source // rate-limited, since devices cause its lines
	found *plugged
	typed chan string
	once  sync.Once
	some  chan struct{} // closed when there is a keyboard, or was
}

// findKeyboards starts the drivers. The firmware may have USB keyboards pose as PS/2 ones, and
// ends that when it gives up the controller, so this comes first.
func findKeyboards(log *log.Log, machine *hardware) *keyboards {
	k := &keyboards{log: log, usb: log.Source(), found: &machine.plugged, typed: make(chan string, maxTyped), some: make(chan struct{})}
	if err := pci.Start(machine.devices, []pci.Driver{{Name: "xhci", Match: pci.ByClass(xhci.Class), Start: k.startUSB}}); err != nil {
		log.Warnf("keyboards at a USB controller cannot be used: %v", err)
	}
	b, err := ps2.Open()
	if err == nil {
		k.found.note("PS/2", "keyboard")
		k.add()
		go k.servePS2(b)
		return k
	}
	k.found.note("PS/2", err.Error())
	if !errors.Is(err, ps2.ErrAbsent) {
		log.Warnf("a PS/2 keyboard cannot be used: %v", err)
	}
	return k
}

// add records that a keyboard exists.
func (k *keyboards) add() { k.once.Do(func() { close(k.some) }) }

// press queues the bytes of a key.
func (k *keyboards) press(s string) {
	select {
	case k.typed <- s:
	default: // the queue is full
	}
}

// servePS2 forwards the input of a PS/2 keyboard, and reopens it after a failure.
func (k *keyboards) servePS2(b *ps2.Keyboard) {
	defer k.log.Recover("the PS/2 keyboard")
	for wait := time.Second; ; wait = min(2*wait, time.Minute) {
		for s := range b.Keys() {
			k.press(s)
		}
		k.log.Warnf("%v; it is opened anew in %s", b.Err(), wait)
		time.Sleep(wait)
		var err error
		if b, err = ps2.Open(); err != nil {
			k.log.Warnf("the PS/2 keyboard is given up: %v", err)
			return
		}
	}
}

// startUSB takes over a USB controller, and serves the devices plugged into it.
func (k *keyboards) startUSB(d *pci.Device) error {
	c, err := xhci.Open(d)
	if err != nil {
		k.found.note(d.Address.String(), err.Error())
		return err
	}
	k.found.note(d.Address.String(), "USB controller, started")
	go k.serveController(d, c)
	return nil
}

// serveController starts the controller anew when it has failed.
func (k *keyboards) serveController(d *pci.Device, c *xhci.Controller) {
	defer k.log.Recover("the driver of a USB controller")
	host := usb.Host{
		Drive: func(device *usb.Device) error { return k.serveUSB(d, device) },
		Problem: func(where string, err error) {
			k.found.note(place(d, where), fmt.Sprintf("cannot be used: %v", err))
			k.usb.Logf(log.LevelWarn, "the USB device at port %s of %v cannot be used until it is plugged in anew: %v", where, d.Address, err)
		},
	}
	for wait := time.Second; ; wait = min(2*wait, time.Minute) {
		err := usb.Serve(c, host)
		c.Close()
		k.found.note(d.Address.String(), err.Error())
		k.log.Warnf("%v; its keyboards are tried again in %s", err, wait)
		time.Sleep(wait)
		if c, err = xhci.Open(d); err != nil {
			k.found.note(d.Address.String(), err.Error())
			k.log.Warnf("the USB controller is given up: %v", err)
			return
		}
		k.found.note(d.Address.String(), "USB controller, started anew")
	}
}

// place names a port of a controller, or of a hub there.
func place(d *pci.Device, where string) string { return d.Address.String() + "/" + where }

// serveUSB forwards the input of a device, if it is a keyboard.
func (k *keyboards) serveUSB(d *pci.Device, device *usb.Device) error {
	b, err := hid.Open(device)
	about := fmt.Sprintf("%04x:%04x", device.Vendor, device.Product)
	if errors.Is(err, hid.ErrNone) {
		k.found.note(place(d, device.Where), about+", no keyboard")
		return nil
	}
	if err != nil {
		return err
	}
	k.usb.Logf(log.LevelInfo, "USB keyboard at port %s of %v: %q", device.Where, d.Address, device.Name())
	k.found.note(place(d, device.Where), about+", keyboard")
	k.add()
	return b.Serve(k.press)
}
