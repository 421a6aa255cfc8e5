package acpi

import (
	"fmt"

	"ringo/boot/acpi/aml"
	"ringo/boot/layout"
)

// possible is how many processors the machine can have.
func (q *Q35) possible() int { return max(q.VCPUs, q.MaxVCPUs) }

// absent are the MADT's entries of the processors that can be hot-added.
func (q *Q35) absent() (all []any) {
	for uid := q.VCPUs; uid < q.MaxVCPUs; uid++ {
		all = append(all, localAPIC{typeLocalAPIC, 8, uint8(uid), uint8(q.Cores.APICID(uint32(uid))), onlineCapable})
	}
	return all
}

// processors are the processor devices. With hot-add, the register CPUN says how many are present,
// and CSCN tells the system of those that have come since it ran last.
func (q *Q35) processors() (all []aml.Term) {
	if q.MaxVCPUs == 0 {
		for i := range q.VCPUs {
			all = append(all, processorDevice(i))
		}
		return all
	}
	all = []aml.Term{
		aml.Device("CPIO",
			aml.Name("_HID", aml.EISAID("PNP0C02")),
			aml.Name("_UID", aml.Integer(2)),
			aml.Name("_CRS", aml.Resources(aml.IO(layout.CPUCountPort, layout.CPUCountSize)))),
		aml.PortRegisters("CPHR", layout.CPUCountPort, "CPUN"),
		aml.Name("SEEN", aml.Integer(uint64(q.VCPUs))),
	}
	scan := []aml.Term{aml.Store(aml.Ref("CPUN"), aml.Local(0))}
	for i := range uint64(q.MaxVCPUs) {
		name := fmt.Sprintf("C%03X", i)
		all = append(all, aml.Device(name,
			aml.Name("_HID", aml.String("ACPI0007")),
			aml.Name("_UID", aml.Integer(i)),
			aml.Name("_MAT", aml.Buffer([]byte{typeLocalAPIC, 8, byte(i), byte(q.Cores.APICID(uint32(i))), localAPICEnabled, 0, 0, 0})),
			aml.Method("_STA", 0,
				aml.If(aml.Greater(aml.Ref("CPUN"), aml.Integer(i)), aml.Return(aml.Integer(staPresent))),
				aml.Return(aml.Integer(0))),
		))
		scan = append(scan, aml.If(aml.Greater(aml.Local(0), aml.Integer(i)),
			aml.If(aml.Greater(aml.Integer(i+1), aml.Ref("SEEN")), aml.Notify(name, notifyDeviceCheck))))
	}
	return append(all, aml.Serialized("CSCN", 0, append(scan, aml.Store(aml.Local(0), aml.Ref("SEEN")))...))
}
