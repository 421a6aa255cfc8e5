package scsiring

import (
	"errors"
	"fmt"
	"sync"

	"ringo/devices"
	"ringo/devices/pci"
	"ringo/internal/scsiring"
	"ringo/memory"
	"ringo/snapshot"
)

var errNoSnapshot = errors.New("a driver VM cannot be saved")

// Device is the function of one queue. It serves one boot of its VM.
type Device struct {
	devices.Passive
	Function pci.Function

	queue  *scsiring.Queue
	memory *memory.Space

	mu     sync.Mutex
	pins   []memory.Pinned
	pages  [][]byte
	closed bool
}

// New returns the device of a queue.
func New(q *scsiring.Queue, mem *memory.Space) *Device {
	d := &Device{queue: q, memory: mem}
	const otherPeripheral = 0x088000
	d.Function = pci.Function{
		Name: d.Name(), ID: pci.ID{Vendor: scsiring.VendorID, Device: scsiring.DeviceID, Class: otherPeripheral},
		BARs: [6]pci.BAR{{Size: scsiring.RegisterBytes, Handler: d}}, Pin: 1, Conventional: true,
	}
	return d
}

// Name is "scsi-ring".
func (d *Device) Name() string { return "scsi-ring" }

// Read returns zeros.
func (d *Device) Read(_ uint64, p []byte) { clear(p) }

// Write serves the registers.
func (d *Device) Write(off uint64, p []byte) {
	v := uint32(devices.Value(p))
	switch off {
	case scsiring.RegDoorbell:
		if v&scsiring.DoorbellAcknowledge != 0 {
			d.Function.SetINTx(false)
		}
		d.queue.Doorbell()
	case scsiring.RegPage:
		if err := d.addPage(memory.GPA(v) * scsiring.PageBytes); err != nil {
			d.queue.Fail(err)
		}
	case scsiring.RegStart:
		d.mu.Lock()
		defer d.mu.Unlock()
		d.queue.Start(v, d.pages, func() { d.Function.SetINTx(true) })
	}
}

func (d *Device) addPage(at memory.GPA) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.closed || len(d.pages) == scsiring.MaxPages {
		return fmt.Errorf("%w: too many pages", scsiring.ErrProtocol)
	}
	pin, err := d.memory.Pin(at, scsiring.PageBytes, true)
	if err != nil {
		return fmt.Errorf("%w: page at %#x: %w", scsiring.ErrProtocol, at, err)
	}
	if len(pin.Pieces()) != 1 {
		pin.Release()
		return fmt.Errorf("the driver VM's memory at %#x is not a 2 MiB page of the host", at)
	}
	d.pins, d.pages = append(d.pins, pin), append(d.pages, pin.Pieces()[0])
	return nil
}

// Reset fails a queue that has memory: a guest that boots again knows nothing of its commands.
func (d *Device) Reset() {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.pages) > 0 {
		d.queue.Fail(errors.New("the driver VM has reset itself"))
	}
}

// Close stops the queue, and releases its pages.
func (d *Device) Close() error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.queue.Stop()
	for _, p := range d.pins {
		p.Release()
	}
	d.pins, d.pages, d.closed = nil, nil, true
	return nil
}

// Schema implements snapshot.Snapshotter.
func (d *Device) Schema() snapshot.Schema { return snapshot.Schema{Name: d.Name(), Version: 1} }

// Save fails.
func (d *Device) Save(*snapshot.Encoder) error { return errNoSnapshot }

// Restore fails.
func (d *Device) Restore(snapshot.Schema, *snapshot.Decoder) error { return errNoSnapshot }
