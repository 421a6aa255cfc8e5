package vmware

import (
	"encoding/hex"
	"fmt"
	"strings"

	"ringo/api/bundle"
	"ringo/config/vmimport"
)

// parseUUID takes any of VMware's notations. It returns nil for an invalid UUID.
func parseUUID(text string) []byte {
	u, err := hex.DecodeString(strings.NewReplacer(" ", "", "-", "").Replace(text))
	if err != nil || len(u) != 16 || [16]byte(u) == [16]byte{} {
		return nil
	}
	return u
}

// device describes a disk as VMware has presented it.
func (vm *VM) device(d Drive) vmimport.DiskDevice {
	device := vmimport.DiskDevice{Bus: bundle.BusSATA, Controller: d.Bus, Address: bundle.SCSIID{Target: uint8(d.Unit)}}
	switch d.Controller {
	case IDE:
		device.Lacks = "IDE"
	case NVMe:
		device.Bus = bundle.BusNVMe
	case SCSI:
		device = vmimport.VMwareSCSI(d.Adapter, d.Bus, d.Unit)
		// Without the setting, the disk has neither a serial number nor a name.
		if u := parseUUID(d.UUID); u != nil && vmimport.ShowedDiskUUIDs(vm.setting) {
			device.Serial = hex.EncodeToString(u)
			device.WWN = device.Serial
		}
	}
	return device
}

// serialNumber returns the system's serial number in SMBIOS. It returns "" if that was the host's.
func (vm *VM) serialNumber() string {
	u := parseUUID(vm.UUID)
	switch {
	case vmimport.ShowedHostSerialNumber(vm.setting):
		return ""
	case vm.Settings["serialnumber"] != "":
		return vm.Settings["serialnumber"]
	case u == nil:
		return ""
	}
	return fmt.Sprintf("VMware-% x-% x", u[:8], u[8:])
}
