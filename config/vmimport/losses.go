package vmimport

import (
	"fmt"
	"slices"
	"strings"
)

// Notes that apply to several kinds of source.
const (
	NewTPM          = "the VM gets a new TPM: a guest with BitLocker asks for its recovery key, unless BitLocker was suspended"
	NoUEFIVariables = "the UEFI variables are left out, and with them any keys that the guest has enrolled; it gets a new boot entry at its first start"
	SCSIToSATA      = "the boot disk %s moves from SCSI to SATA; " + needsAHCI
	LostSMBIOS      = "the VM had SMBIOS values of its own or of its host, such as the model, which are not kept; a licence may depend on them"
	LostDiskUUIDs   = "the guest saw its disks' UUIDs (disk.EnableUUID), which the source does not give: " + namesByIDChange
)

// lostSettings lists the VMware settings that an import drops although a guest may depend on them. Each has its
// keys in a .vmx file and in an OVF.
var lostSettings = []struct {
	keys []string
	note string
}{
	{[]string{"vvtd.enable", "flags.vvtdenabled"}, "the VM had a virtual IOMMU, which it does not get"},
	{[]string{"vpmc.enable", "vpmcenabled"}, "the VM had CPU performance counters, which it does not get"},
	{[]string{"sgx.epcsize", "sgxinfo.epcsize"}, "the VM had SGX enclaves, which it does not get"},
	{[]string{"sev.enable", "sevenabled"}, "the VM had encrypted memory (SEV), which it does not get"},
	{[]string{"mks.enable3d", "enable3dsupport"}, "the VM had 3D graphics acceleration, which it does not get"},
	{[]string{"smbios.reflecthost", "serialnumber.reflecthost", "smbios.assettag", "hw.model", "board-id"}, LostSMBIOS},
	{[]string{"cpuid.1.eax", "cpuid.1.ecx", "cpuid.1.edx", "cpuid.80000001.edx"}, "the VM had a CPUID mask, which is not kept; see the key cpuid"},
	{[]string{"tools.synctime", "tools.synctimewithhost"}, "VMware Tools kept the guest's clock right; give the guest a time server"},
	{[]string{"sched.cpu.min"}, "the VM had a CPU reservation in MHz, which is not kept; see the key cpu-reservation"},
	{[]string{"rtc.starttime"}, "the VM's clock started at a fixed time (rtc.startTime), and here has the real time"},
	{[]string{"sharedfolder0.present"}, "the VM's shared folders are left out"},
	{[]string{"usb.autoconnect.device0"}, "the USB devices that were connected to the VM are left out"},
	{
		[]string{"guestinfo.metadata", "guestinfo.userdata", "guestinfo.ignition.config.data", "guestinfo.talos.config"},
		"the guest read its configuration from guestinfo, which it does not get; cloud-init or Ignition may take this for a first boot",
	},
}

// LostSettings returns a note for each setting of a VMware VM that the import drops. setting looks up a value by
// its lower-case key.
func LostSettings(setting func(key string) string) (notes []string) {
	for _, s := range lostSettings {
		if anySet(setting, s.keys...) {
			notes = append(notes, s.note)
		}
	}
	if action := strings.ToLower(setting("snapshot.action")); action == "autorevert" {
		notes = append(notes, "the VM reverted to a snapshot at each power-off; here its changes are persistent")
	}
	if strings.EqualFold(setting("hypervisor.cpuid.v0"), "false") {
		notes = append(notes, "the hypervisor was hidden from the guest (hypervisor.cpuid.v0), and here is not")
	}
	return notes
}

// HadNesting reports whether a VM of VMware had nested virtualization, or virtualization-based security, which needs it.
func HadNesting(setting func(key string) string) bool {
	return anySet(setting, "vhv.enable", "nestedhvenabled", "windows.vbs.enabled", "flags.vbsenabled")
}

// ShowedDiskUUIDs reports whether the SCSI disks of a VMware VM had their UUIDs as serial numbers and world wide names.
func ShowedDiskUUIDs(setting func(key string) string) bool {
	return anySet(setting, "disk.enableuuid", "flags.diskuuidenabled")
}

// ShowedHostSerialNumber reports whether a VMware VM had the SMBIOS serial number of its host.
func ShowedHostSerialNumber(setting func(key string) string) bool {
	return anySet(setting, "smbios.reflecthost", "serialnumber.reflecthost")
}

func anySet(setting func(key string) string, keys ...string) bool {
	return slices.ContainsFunc(keys, func(key string) bool {
		return !slices.Contains([]string{"", "false", "f", "no", "n", "0"}, strings.ToLower(strings.TrimSpace(setting(key))))
	})
}

// LostDiskMode returns the note for a VMware disk mode that the import drops, such as independent-nonpersistent.
// It returns "" for the default mode.
func LostDiskMode(disk, mode string) string {
	switch mode = strings.ToLower(mode); {
	case strings.Contains(mode, "nonpersistent") || mode == "undoable" || mode == "append":
		return fmt.Sprintf("the disk %s was non-persistent, so that its changes could be discarded at power-off; here they are kept", disk)
	case strings.HasPrefix(mode, "independent"):
		return fmt.Sprintf("the disk %s was independent of snapshots; here they include it", disk)
	}
	return ""
}
