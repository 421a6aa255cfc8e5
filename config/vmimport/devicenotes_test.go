package vmimport_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/config/vmimport"
)

// Release 0.4 gave these guests SATA, for which they have a driver. The manual gives virtio-scsi only to Linux.
func TestOnlyLinuxMovesFromLSIToVirtioSCSI(t *testing.T) {
	const disk = "scsi0: nas:1/a.raw\n"
	t.Run("--os windows", func(t *testing.T) {
		s := fromProxmox(t, disk+"ostype: other")
		s.OS = bundle.OSWindows // control/imports applies the flag after the conversion
		vm, _ := imported(t, s, vmimport.Options{})
		require.Equal(t, bundle.BusSATA, vm.Disks[0].Bus)
	})
	for _, ostype := range []string{"solaris", "other"} {
		t.Run(ostype, func(t *testing.T) {
			vm, _ := imported(t, fromProxmox(t, disk+"ostype: "+ostype), vmimport.Options{})
			require.Equal(t, bundle.BusSATA, vm.Disks[0].Bus)
		})
	}
}

// From machine version 10.0 on, qemu-server passes device_id=drive-scsi0 also for a disk with a serial number. Page 83H then
// has that ID, and the guest has scsi-0QEMU_QEMU_HARDDISK_drive-scsi0.
func TestADiskWithASerialNumberKeepsTheIDOfProxmox9(t *testing.T) {
	s := fromProxmox(t, "machine: pc-q35-10.0\nscsihw: virtio-scsi-single\nscsi0: nas:1/a.raw,serial=data1\n")
	vm, notes := imported(t, s, vmimport.Options{})
	isKept := vm.Disks[0].Serial == "drive-scsi0"
	require.True(t, isKept || strings.Contains(notes, "by-id"), "the ID is %s, and the notes are: %s", vm.Disks[0].Serial, notes)
}

// An i440fx has no extended configuration space, so Windows has never seen the NIC's Device Serial Number there.
func TestWindowsFromProxmoxIsToldThatItsVmxnet3IsNew(t *testing.T) {
	s := fromProxmox(t, "ostype: win10\nmachine: pc-i440fx-9.0\nnet0: vmxnet3=BC:24:11:00:00:01,bridge=vmbr0\n")
	_, notes := imported(t, s, vmimport.Options{})
	require.Contains(t, notes, "Windows takes NIC 0 for a new one")
}

// Release 0.4 noted that loss. A node whose upgrade is not final gives modern devices without being asked.
func TestModernDevicesNoteALostSerialNumber(t *testing.T) {
	for name, o := range map[string]vmimport.Options{"modern": {Devices: v1.DevicesModern}, "not final": {BelowLevel05: true}} {
		t.Run(name, func(t *testing.T) {
			vm, notes := imported(t, fromVMware(t, "serialNumber = LICENSED-1"), o)
			require.Empty(t, vm.SMBIOSSerial)
			require.Contains(t, notes, "serial number")
		})
	}
}

// The manual's table says that these names change.
func TestTheDryRunListsEachChangeOfNamesByID(t *testing.T) {
	for name, disk := range map[string]vmimport.Disk{
		"virtio-scsi in an appliance": {Bus: bundle.BusVirtio, Device: vmimport.DiskDevice{Bus: bundle.BusVirtioSCSI, MayHaveOtherID: true}},
		"Hyper-V":                     {Bus: bundle.BusSATA},
	} {
		t.Run(name, func(t *testing.T) {
			s := &vmimport.System{Name: "web", VCPUs: 1, Memory: 64 << 20, OS: bundle.OSLinux, Firmware: bundle.FirmwareBIOS, Disks: []vmimport.Disk{disk}}
			_, notes := imported(t, s, vmimport.Options{})
			require.Contains(t, notes, "by-id")
		})
	}
}

// The manual promises the names of net0 to net5. net6 has no name to keep, and can have any slot.
func TestNet6DoesNotCostNet0ItsName(t *testing.T) {
	s := fromProxmox(t, "machine: q35\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr0\nnet6: virtio=BC:24:11:00:00:02,bridge=vmbr0\n")
	vm, _ := imported(t, s, vmimport.Options{})
	require.Equal(t, "enp6s18", vm.NICs[0].Name)
}
