package vmimport

import (
	"cmp"
	"fmt"
	"strings"

	"ringo/api/bundle"
)

// This file has what the readers of .vmx files, of vSphere and of OVF share about VMware's devices.

// VMwareSCSI describes a disk on a SCSI controller. kind is the controller's virtualDev, its class in vSphere's API, or its
// subtype in an OVF.
func VMwareSCSI(kind string, controller, unit int) DiskDevice {
	d := DiskDevice{Bus: bundle.BusSATA, Controller: controller, Address: bundle.SCSIID{Target: uint8(unit)}}
	switch kind = strings.ToLower(kind); {
	case kind == "pvscsi" || kind == "virtualscsi" || kind == "paravirtualscsicontroller":
		d.Bus, d.Vendor, d.Product = bundle.BusPVSCSI, "VMware", "Virtual disk"
	case strings.Contains(kind, "sas"):
		d.Lacks = "LSI Logic SAS"
	case strings.Contains(kind, "lsilogic"):
		d.Lacks = "LSI Logic"
	case strings.Contains(kind, "buslogic"):
		d.Lacks = "BusLogic"
	default:
		d.Lacks = "such SCSI"
	}
	return d
}

// VMwareNIC describes an adapter. kind is its virtualDev, its class in vSphere's API without "Virtual", or its subtype in an
// OVF. slot is its pciSlotNumber, or 0.
func VMwareNIC(kind string, slot int) NICDevice {
	n := NICDevice{Model: bundle.ModelE1000e}
	switch kind = strings.ToLower(kind); {
	case strings.HasPrefix(kind, "vmxnet3"):
		n.Model = bundle.ModelVmxnet3
	case kind != "e1000e":
		n.Lacks = cmp.Or(kind, "vlance")
	}
	// The bits from 10 on are the function of the NIC's bridge. VMware's ACPI tables add them to the slot's number.
	if slot > 0 {
		n.Name = fmt.Sprint("ens", slot%1024+slot/1024)
	}
	return n
}
