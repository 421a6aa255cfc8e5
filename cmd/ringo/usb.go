package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/drivers/pci"
	"ringo/drivers/usb"
	"ringo/drivers/usb/hid"
	"ringo/drivers/usb/storage"
	"ringo/drivers/usb/xhci"
	"ringo/node/hostusb"
	"ringo/node/log"
	"ringo/storage/block"
)

// usbBus is a USB controller with the keyboards and disks that are plugged into it.
type usbBus struct {
	machine    *hardware
	controller *pci.Device
	storage    *storage.Set
	stop       context.CancelFunc
	stopped    chan struct{}
}

// startUSB takes over a USB controller, and serves its devices in the background.
func (h *hardware) startUSB(d *pci.Device) error {
	c, err := xhci.Open(d)
	if err != nil {
		h.plugged.note(d.Address.String(), err.Error())
		return err
	}
	h.plugged.note(d.Address.String(), "USB controller, started")
	ctx, stop := context.WithCancel(context.Background())
	b := &usbBus{h, d, storage.NewSet(), stop, make(chan struct{})}
	h.usb = append(h.usb, b)
	go b.serve(ctx, c)
	return nil
}

// hostUSB returns the USB devices for the node's configuration.
func (h *hardware) hostUSB() hostusb.Bus {
	if len(h.usb) == 0 {
		return nil
	}
	return &h.usbDevices
}

// usbDisks returns the USB disks that are plugged in now.
func (h *hardware) usbDisks() (all []block.Disk) {
	for _, d := range h.usbDevices.Devices() {
		all = append(all, d.Disks...)
	}
	return all
}

// serve starts the controller anew when it has failed, until ctx ends.
func (b *usbBus) serve(ctx context.Context, c *xhci.Controller) {
	defer close(b.stopped)
	early, name := &b.machine.early, b.controller.Address.String()
	host := b.machine.usbDevices.Wrap(name, usb.Host{Drive: b.drive, Problem: b.problem, Settled: b.storage.Settled}, b.storage.DisksOf)
	err := usb.Guard(func() error {
		for wait := time.Second; ; wait = min(2*wait, time.Minute) {
			keep := context.AfterFunc(ctx, c.Abort)
			err := usb.Serve(c, host)
			keep()
			host.Settled = nil
			c.Close()
			if ctx.Err() != nil {
				return nil
			}
			b.machine.plugged.note(name, err.Error())
			early.devicef(log.LevelWarn, "%v; its devices are tried again in %s", err, wait)
			select {
			case <-time.After(wait):
			case <-ctx.Done():
				return nil
			}
			if c, err = xhci.Open(b.controller); err != nil {
				return err
			}
			b.machine.plugged.note(name, "USB controller, started anew")
		}
	})
	if err == nil {
		b.machine.plugged.note(name, "USB controller, in node.pci")
		return
	}
	b.machine.plugged.note(name, err.Error())
	early.devicef(log.LevelWarn, "the USB controller is given up: %v", err)
}

// note records what is at a port of the controller, or of a hub there.
func (b *usbBus) note(where, what string) {
	b.machine.plugged.note(b.controller.Address.String()+"/"+where, what)
}

func (b *usbBus) problem(where string, err error) {
	b.note(where, fmt.Sprintf("cannot be used: %v", err))
	b.machine.early.devicef(log.LevelWarn, "the USB device at port %s of %v cannot be used until it is plugged in anew: %v", where, b.controller.Address, err)
}

// drive uses a device as a keyboard, else as mass storage.
func (b *usbBus) drive(d *usb.Device) error {
	about := fmt.Sprintf("%04x:%04x", d.Vendor, d.Product)
	keyboard, err := hid.Open(d)
	switch {
	case err == nil:
		b.machine.early.devicef(log.LevelInfo, "USB keyboard at port %s of %v: %q", d.Where, b.controller.Address, d.Name())
		b.note(d.Where, about+", keyboard")
		b.machine.keyboards.add()
		d.Ready()
		return keyboard.Serve(b.machine.keyboards.press)
	case !errors.Is(err, hid.ErrNone):
		return err
	case storage.Match(d):
		return b.driveStorage(d, about)
	}
	b.note(d.Where, about+", no driver")
	return nil
}

func (b *usbBus) driveStorage(d *usb.Device, about string) error {
	early, place := &b.machine.early, fmt.Sprintf("USB storage at port %s of %v", d.Where, b.controller.Address)
	err := b.storage.Drive(d, func(disks int, unused error) {
		what := fmt.Sprintf("%s, mass storage, disks: %d", about, disks)
		if unused != nil {
			what += fmt.Sprintf(", not used: %v", unused)
			early.devicef(log.LevelInfo, "%s is not used: %v", place, unused)
		}
		b.note(d.Where, what)
	})
	if err != nil && !errors.Is(err, storage.ErrRevoked) {
		early.devicef(log.LevelWarn, "%s: %v", place, err)
	}
	return err
}
