package machine

import (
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
		return m.occupy(n.Slot, v)
	}
	wiring := nicio.Config{
		Name: name, Link: n.Link, MAC: n.MAC,
		Memory: c.Memory, Clock: c.Clock, Budget: c.Budget, Meter: c.Meter, Log: c.Log,
	}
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
	return m.occupy(n.Slot, nic)
}

// WantsHalts reports whether a device defers work until Halted.
func (m *Machine) WantsHalts() bool { return len(m.onHalt) > 0 }

// Halted is called on the thread of a vCPU that halts.
func (m *Machine) Halted(vcpu int) {
	for _, f := range m.onHalt {
		f(vcpu)
	}
}

// slotLabels returns the labels of the NICs' slots.
func (m *Machine) slotLabels() map[int]acpi.SlotLabel {
	labels := map[int]acpi.SlotLabel{}
	if c := m.cfg.Backends; c != nil {
		for _, n := range c.NICs {
			labels[n.Slot] = acpi.SlotLabel{Number: n.SlotNumber, OnBoardIndex: n.OnBoardIndex}
		}
	}
	return labels
}
