package facts

import (
	"cmp"
	"fmt"
	"strings"

	"ringo/api/v1"
)

// PCIHead is the head of "pci list".
var PCIHead = []string{"ADDRESS", "ID", "CLASS", "GROUP", "RESET", "SR-IOV", "NAME", "OWNER", "REMARK", "PRODUCT"}

// PCIRow is the row of a device there. A cell may be empty.
func PCIRow(d *v1.PCIDevice) []string {
	var group, owner, vms, sriov string
	if d.Group != nil {
		group = fmt.Sprint(*d.Group)
	}
	if d.Driver != "" {
		owner = "driver " + d.Driver
	}
	if len(d.VMs) > 0 {
		vms = "assigned to " + strings.Join(d.VMs, ", ")
	}
	if d.PF != "" {
		sriov = "VF of " + d.PF
	} else if d.MaxVFs != 0 {
		sriov = fmt.Sprintf("%d of %d VFs", d.VFs, d.MaxVFs)
	}
	return []string{d.Address, d.ID, d.Kind, group, d.Reset, sriov, d.Name, cmp.Or(owner, d.Owner), join("; ", vms, d.Remark, d.Refusal), d.Product}
}

// assignedPCI describes a VM's device and its non-default options.
func assignedPCI(p v1.DefinedPCI) string {
	text := p.Device
	if p.Reset == "none" {
		text += ", without a reset"
	}
	if p.Trusted {
		text += ", trusted"
	}
	return text
}
