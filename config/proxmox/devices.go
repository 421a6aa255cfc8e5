package proxmox

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"ringo/api/bundle"
	"ringo/config/vmimport"
)

// splitKey splits a key such as scsi10.
func splitKey(key string) (kind string, number int) {
	m := numbered.FindStringSubmatch(key)
	number, _ = strconv.Atoi(m[2])
	return m[1], number
}

// hasOnlyLegacyVirtio reports whether the guest is so old that no driver for it knows virtio 1.0.
func (vm *VM) hasOnlyLegacyVirtio() bool {
	return slices.Contains([]string{"l24", "w2k", "wxp", "w2k3"}, vm.settings["ostype"])
}

// diskDevice describes a disk as QEMU has presented it.
func (vm *VM) diskDevice(slot string) vmimport.DiskDevice {
	o := vm.options(slot, "file")
	kind, number := splitKey(slot)
	d := vmimport.DiskDevice{Bus: bundle.BusSATA, Address: bundle.SCSIID{Target: uint8(number)}, Serial: unescape(o["serial"])}
	controller := cmp.Or(vm.settings["scsihw"], "lsi")
	onVirtio := kind == "virtio" || kind == "scsi" && strings.HasPrefix(controller, "virtio")
	switch {
	case onVirtio && vm.hasOnlyLegacyVirtio():
		d.Lacks = "legacy virtio"
	case kind == "virtio":
		d.Bus = bundle.BusVirtio
	case kind == "ide":
		d.Lacks = "IDE"
	case kind == "sata":
	case onVirtio:
		// virtio-scsi-single has a controller for each disk. One serves all here, since their LUNs differ.
		d.Bus, d.Address = bundle.BusVirtioSCSI, bundle.SCSIID{LUN: uint8(number)}
		d.LUNsDescend = controller == "virtio-scsi-pci" // QEMU lists the disk that was added last first
	case controller == "pvscsi":
		d.Bus = bundle.BusPVSCSI
	default:
		d.Lacks = "LSI"
		// dracut adds virtio's drivers to any initial RAM disk that it makes under QEMU, and the disk can keep its ID.
		if vm.settings["ostype"] == "l26" {
			d.Bus = bundle.BusVirtioSCSI
		}
	}
	if kind == "scsi" {
		d.MayHaveOtherID = d.Serial != "" // from machine version 10.0 on, the ID is the drive's name even so
		d.Serial = cmp.Or(d.Serial, "drive-"+slot)
		d.Vendor = cmp.Or(o["vendor"], "QEMU")
		d.Product = cmp.Or(o["product"], "QEMU HARDDISK")
		d.WWN = strings.TrimPrefix(strings.ToLower(o["wwn"]), "0x")
	}
	return d
}

// Proxmox VE puts net0 to net5 into these slots of the bridge pci.0. In an i440fx that is bus 0.
const (
	firstNICSlot = 18
	nicsInSlots  = 6
	busOfQ35     = 6
)

// nicDevice describes a NIC as QEMU has presented it.
func (vm *VM) nicDevice(key, model string) vmimport.NICDevice {
	n := vmimport.NICDevice{Model: bundle.ModelE1000e}
	switch {
	case model == "virtio" && vm.hasOnlyLegacyVirtio():
		n.Lacks = "legacy virtio"
	case model == "virtio":
		n.Model = bundle.ModelVirtio
	case model == "vmxnet3":
		n.Model = bundle.ModelVmxnet3
	case model != "e1000e":
		n.Lacks = model
	}
	switch _, number := splitKey(key); {
	case number >= nicsInSlots:
	case strings.Contains(vm.options("machine", "type")["type"], "q35"):
		n.Name = fmt.Sprintf("enp%ds%d", busOfQ35, firstNICSlot+number)
	default:
		n.Slot = firstNICSlot + number
	}
	return n
}

// serialNumber returns the system's serial number in SMBIOS.
func (vm *VM) serialNumber() string {
	o := vm.options("smbios1", "")
	if decoded, err := base64.StdEncoding.DecodeString(o["serial"]); err == nil && isOn(o["base64"]) {
		return string(decoded)
	}
	return o["serial"]
}

func unescape(text string) string {
	plain, _ := url.PathUnescape(text)
	return cmp.Or(plain, text)
}
