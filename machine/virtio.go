package machine

import (
	"sync/atomic"

	"ringo/devices/uart"
	"ringo/devices/virtio"
	"ringo/devices/virtio/balloon"
	"ringo/devices/virtio/console"
	"ringo/devices/virtio/rng"
	"ringo/devices/virtio/serial"
	"ringo/devices/virtio/vsock"
)

// Slots of the PCI bus. A device's slot does not depend on the other devices, so that its name in
// the guest is stable.
const (
	firstDisk   = 1
	firstNIC    = 17
	rngSlot     = 25
	balloonSlot = 26
	consoleSlot = 27
	vsockSlot   = 28
)

// guestCID is the vsock address of every guest. Only the node can connect to a guest, so it need not
// be unique.
const guestCID = 3

// addVirtio adds the devices of the VM's disks and NICs, and the virtio devices of its machine version.
func (m *Machine) addVirtio() error {
	c := &m.cfg
	h := c.virtioHost()
	if err := m.addDisksAndNICs(); err != nil {
		return err
	}
	if c.Version.Has(RNG) {
		r, err := rng.New(h, "rng")
		if err := m.addDevice(rngSlot, r, err); err != nil {
			return err
		}
	}
	if c.Version.Has(Balloon) {
		b, err := balloon.New(h, "balloon")
		if err != nil {
			return err
		}
		m.balloon = b
		if err := m.addDevice(balloonSlot, b.Device, nil); err != nil {
			return err
		}
	}
	if err := m.addMem(h); err != nil {
		return err
	}
	if err := m.addAgent(h); err != nil {
		return err
	}
	if c.VirtioConsole {
		v, err := console.New(h, "console")
		if err != nil {
			return err
		}
		m.serial = newTwoConsoles(m.pc.com1, v, c.Print)
		if err := m.addDevice(consoleSlot, v.Device, nil); err != nil {
			return err
		}
	}
	if !c.Vsock {
		return nil
	}
	var err error
	if m.vsock, err = vsock.New(h, "vsock", guestCID); err != nil {
		return err
	}
	return m.addDevice(vsockSlot, m.vsock.Device, nil)
}

func (c *Config) virtioHost() virtio.Host {
	return virtio.Host{Host: c.dmaHost(), Features: c.Version.Virtio}
}

// addAgent adds the port for the guest agent. It shares the balloon's slot, as virtio-mem does.
func (m *Machine) addAgent(h virtio.Host) (err error) {
	const function = 2
	if !m.cfg.Agent {
		return nil
	}
	if m.agent, err = serial.New(h, "agent", "org.qemu.guest_agent.0"); err != nil {
		return err
	}
	m.all = append(m.all, m.agent.Device)
	return m.pci.AddFunction(balloonSlot, function, m.agent.Function())
}

// addDisksAndNICs adds a PCI device for each disk and NIC, except the SATA drives.
func (m *Machine) addDisksAndNICs() error {
	c := &m.cfg
	m.slots.othersAt = len(m.all)
	if c.Backends == nil {
		return nil
	}
	for _, d := range c.Backends.Disks {
		if d.Bus == BusSATA && c.Version.Has(Q35) {
			continue
		}
		var err error
		if !d.Bus.IsSCSI() {
			err = m.addDisk(d)
		} else if m.controllerOf(&d) == nil {
			err = m.addSCSI(c.Backends.sharing(&d)...)
		}
		if err != nil {
			return err
		}
	}
	for _, n := range c.Backends.NICs {
		if err := m.addNIC(n); err != nil {
			return err
		}
	}
	return nil
}

// addDevice plugs in a device, unless its creation has failed.
func (m *Machine) addDevice(slot int, v *virtio.Device, err error) error {
	if err == nil {
		err = m.pci.Add(slot, v.Function())
	}
	if err == nil {
		m.all = append(m.all, v)
	}
	return err
}

// twoConsoles are the serial port and the virtio console behind one terminal.
type twoConsoles struct {
	serial *uart.UART
	virtio *console.Console
	second atomic.Bool // the guest has printed on the virtio console last
}

// newTwoConsoles forwards the output of both consoles.
func newTwoConsoles(serial *uart.UART, virtio *console.Console, print func([]byte)) *twoConsoles {
	c := &twoConsoles{serial: serial, virtio: virtio}
	from := func(second bool) func([]byte) {
		return func(p []byte) {
			if c.second.Load() != second {
				c.second.Store(second)
			}
			print(p)
		}
	}
	serial.SetOutput(from(false))
	virtio.SetOutput(from(true))
	return c
}

// Input writes to the console on which the guest has printed last, since a program reads there.
func (c *twoConsoles) Input(p []byte) int {
	if c.second.Load() {
		return c.virtio.Input(p)
	}
	return c.serial.Input(p)
}

// SetDrained sets the callback for when either console has room again.
func (c *twoConsoles) SetDrained(f func()) {
	c.serial.SetDrained(f)
	c.virtio.SetDrained(f)
}
