package acpi

import (
	"fmt"

	"ringo/boot/acpi/aml"
	"ringo/boot/layout"
)

// SlotLabel is what a system names the device in a slot after. systemd calls a NIC enoN by its index, or else ensN by the
// number of its slot.
type SlotLabel struct {
	Number       int // 0: the slot's address
	OnBoardIndex int // 0: none
}

// hotplugSlots are the slots whose devices come and go, and SCAN, which tells the system of
// the changes that devices/pci's Hotplug shows in its registers.
func (q *Q35) hotplugSlots() []aml.Term {
	all := []aml.Term{aml.PortRegisters("PHPR", layout.HotplugPort, "PLUG", "PULL", "EJCT")}
	scan := []aml.Term{aml.Store(aml.Ref("PLUG"), aml.Local(0)), aml.Store(aml.Ref("PULL"), aml.Local(1))}
	for slot := uint64(layout.FirstHotplugSlot); slot <= layout.LastHotplugSlot; slot++ {
		name, bit := fmt.Sprintf("S%02X", slot), aml.Integer(1<<slot)
		body := []aml.Term{
			aml.Name("_ADR", aml.Integer(slot<<16)),
			aml.Name("_SUN", aml.Integer(uint64(q.slotNumber(int(slot))))),
			aml.Method("_EJ0", 1, aml.Store(bit, aml.Ref("EJCT"))),
		}
		if index := q.Labels[int(slot)].OnBoardIndex; index != 0 {
			body = append(body, deviceName(index))
		}
		all = append(all, aml.Device(name, body...))
		scan = append(scan,
			aml.If(aml.And(aml.Local(0), bit), aml.Notify(name, notifyDeviceCheck)),
			aml.If(aml.And(aml.Local(1), bit), aml.Notify(name, notifyEjectRequest)))
	}
	return append(all, aml.Serialized("SCAN", 0, scan...))
}

// bridges describes the devices behind bridges as Proxmox's q35 does, where a slot has the same number as one of bus 0. systemd
// names such a NIC by its bus and slot up to version 256, and then by that number. So each version keeps the name that it
// gave there.
func (q *Q35) bridges() (all []aml.Term) {
	for bus := 1; bus <= int(q.PCI.Bridges); bus++ {
		body := []aml.Term{aml.Name("_ADR", aml.Integer(uint64(bus)))}
		for _, slot := range q.Bridged[bus] {
			if slot >= layout.FirstHotplugSlot && slot <= layout.LastHotplugSlot && q.slotNumber(slot) == slot {
				body = append(body, aml.Device(fmt.Sprintf("S%02X", slot),
					aml.Name("_ADR", aml.Integer(uint64(slot)<<16)),
					aml.Name("_SUN", aml.Integer(uint64(slot)))))
			}
		}
		all = append(all, aml.Device(fmt.Sprint("BR", bus), body...))
	}
	return all
}

// slotNumber keeps the slots' numbers distinct, since Linux gives no name by a number that two slots have. A slot whose
// address is another slot's label gets a number above all that a label can have.
func (q *Q35) slotNumber(slot int) int {
	const displaced = 1 << 14
	if number := q.Labels[slot].Number; number != 0 {
		return number
	}
	for _, other := range q.Labels {
		if other.Number == slot {
			return displaced + slot
		}
	}
	return slot
}

// deviceName is the _DSM that gives a device an index (PCI Firmware Specification 3.3, section 4.6.7).
func deviceName(index int) aml.Term {
	const uuid, query, name = "e5c937d0-3553-4d7a-9117-ea4d19c3434d", 0, 7
	function := func(number uint64, result aml.Term) aml.Term {
		return aml.If(aml.Equal(aml.Arg(2), aml.Integer(number)), aml.Return(result))
	}
	return aml.Serialized("_DSM", 4,
		aml.If(aml.Equal(aml.Arg(0), aml.UUID(uuid)),
			function(query, aml.Buffer([]byte{1<<query | 1<<name})),
			function(name, aml.Package(aml.Integer(uint64(index)), aml.String(""))),
		),
		aml.Return(aml.Buffer([]byte{0})),
	)
}
