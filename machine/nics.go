package machine

import (
	"errors"
	"fmt"

	"ringo/boot/acpi"
	"ringo/devices/e1000e"
	"ringo/devices/nicio"
	"ringo/devices/virtio/net"
	"ringo/devices/vmxnet3"
)

// addNIC makes the device of a NIC.
func (m *Machine) addNIC(n NIC) error {
	c, name := &m.cfg, fmt.Sprintf("nic%d", n.Slot-firstNIC)
	if c.Output != nil {
		n.Link = c.Output.Link(n.Link)
	}
	if n.Model != ModelE1000e && n.Model != ModelVmxnet3 || !c.Version.Has(Q35) {
		v, err := net.New(c.virtioHost(), net.Config{Name: name, Link: n.Link, MAC: n.MAC, Pairs: min(len(c.Areas), net.MaxPairs), Coalesce: n.Coalesce})
		if err != nil {
			return err
		}
		if n.Coalesce {
			m.onHalt = append(m.onHalt, func(vcpu int) { net.Halted(v, vcpu) })
		}
		return m.placeNIC(n, v)
	}
	wiring := nicio.Config{Host: c.dmaHost(), Name: name, Link: n.Link, MAC: n.MAC}
	var nic pluggable
	var err error
	if n.Model == ModelVmxnet3 {
		nic, err = vmxnet3.New(wiring)
	} else {
		nic, err = e1000e.New(wiring)
	}
	if err != nil {
		return err
	}
	return m.placeNIC(n, nic)
}

func (m *Machine) placeNIC(n NIC, device pluggable) error {
	if n.Bus == 0 {
		return m.occupy(n.Slot, device)
	}
	if err := m.pci.AddToBus(n.Bus, n.Device, device.Function()); err != nil {
		return errors.Join(err, device.Close())
	}
	m.slots.occupants[n.Slot] = device
	return nil
}

// WantsHalts reports whether a device defers work until Halted.
func (m *Machine) WantsHalts() bool { return len(m.onHalt) > 0 }

// Halted is called on the thread of a vCPU that halts.
func (m *Machine) Halted(vcpu int) {
	for _, f := range m.onHalt {
		f(vcpu)
	}
}

// describeNICs adds what the guest names its NICs after.
func (m *Machine) describeNICs(q *acpi.Q35) {
	if m.cfg.Backends == nil {
		return
	}
	q.Labels, q.Bridged = map[int]acpi.SlotLabel{}, map[int][]int{}
	for _, n := range m.cfg.Backends.NICs {
		q.Labels[n.Slot] = acpi.SlotLabel{Number: n.SlotNumber, OnBoardIndex: n.OnBoardIndex}
		if n.Bus != 0 {
			q.Bridged[n.Bus] = append(q.Bridged[n.Bus], n.Device)
		}
	}
}
