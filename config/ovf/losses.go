package ovf

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ringo/config/vmimport"
	"ringo/internal/limits"
)

// noteLosses says what the descriptor has and the System lacks, apart from disks and files.
func (r *systemReader) noteLosses() {
	h := r.hardware
	if transports := strings.Fields(fold(h.Transport)); len(r.Properties) > 0 && len(transports) > 0 && !slices.Contains(transports, "iso") {
		r.note("the guest gets its OVF properties on a CD, but the appliance asks for them by %.80q, and may not look there", h.Transport)
	}
	if n := len(r.vm.Hardware); n > 1 {
		r.note("only the first of %d VirtualHardwareSections is read", n)
	}
	if r.TPM {
		r.note("the VM gets a new TPM: a guest with BitLocker asks for its recovery key, unless BitLocker was suspended before the export")
	}
	if slices.ContainsFunc(r.items, func(i item) bool { return i.ResourceType == typeNIC && cmp.Or(i.MACAddress, i.Address) != "" }) {
		r.note("the NICs get new MAC addresses; set nics[N].mac if the guest or a DHCP server depends on the old ones")
	}
	if devices := r.otherDevices(); len(devices) > 0 {
		r.note("these devices are left out: %s", limits.Cut(fmt.Sprintf("%.40q", devices), 4*limits.QuotedText))
	}
	r.noteSettings()
	if len(r.Disks) == 0 {
		r.note("the VM has no disk")
	}
	if guest := fold(cmp.Or(r.vm.OS.VMware, r.vm.OS.VirtualBox)); strings.HasPrefix(guest, "arm") || strings.Contains(guest, "_arm") {
		r.note("the guest %.40q is for Arm processors, and will not boot", guest)
	}
	if h.setting("PV_bootloader")+h.setting("PV_kernel") != "" && h.setting("HVM_boot_policy") == "" {
		r.note("the VM was a paravirtualized guest of Xen; it boots only if its disk has a boot loader")
	}
}

// noteSettings reports the settings of the VM and of its disks on which the guest may depend.
func (r *systemReader) noteSettings() {
	notes := vmimport.LostSettings(r.hardware.setting)
	if vmimport.ShowedDiskUUIDs(r.hardware.setting) {
		notes = append(notes, vmimport.LostDiskUUIDs)
	}
	if r.hardware.setting("serialNumber") != "" {
		notes = append(notes, "the VM had an SMBIOS serial number of its own, which is not kept; if a licence depends on it, set smbios-serial")
	}
	for _, i := range r.items {
		mode := (&hardware{Config: i.Config}).setting("backing.diskMode")
		if lost := vmimport.LostDiskMode(fmt.Sprintf("%.40q", cmp.Or(i.ElementName, i.InstanceID)), mode); lost != "" {
			notes = append(notes, lost)
		}
	}
	for _, text := range notes {
		r.note("%s", text)
	}
}

func (r *systemReader) hasNesting() bool {
	platform := r.hardware.setting("platform")
	return vmimport.HadNesting(r.hardware.setting) || r.vm.VirtualBox.Nested.Enabled.isTrue() ||
		flag(cmp.Or(field(platform, "nested-virt"), field(platform, "exp-nested-hvm"))).isTrue()
}

func (r *systemReader) hasTPM() bool {
	kind := fold(r.vm.VirtualBox.TrustedPlatformModule.Type)
	return kind != "" && kind != "none" || flag(field(r.hardware.setting("platform"), "vtpm")).isTrue() ||
		flag(r.hardware.setting("vtpm.present")).isTrue() || r.hardware.setting("managedvm.autoAddVTPM") == "software" ||
		slices.ContainsFunc(r.items, func(i item) bool { return strings.Contains(fold(i.ResourceSubType), "tpm") || fold(i.Type) == "tpm" })
}

// otherDevices names the ports, sound cards and passthrough devices.
func (r *systemReader) otherDevices() (names []string) {
	for _, i := range r.items {
		subtype := fold(i.ResourceSubType)
		if slices.Contains([]int{typeSerialPort, typeParallelPort, typeSound}, i.ResourceType) ||
			strings.Contains(subtype, "pcipassthrough") || strings.Contains(subtype, "soundcard") || fold(i.Type) == "hostdev" {
			names = append(names, strings.TrimSpace(cmp.Or(i.ElementName, i.Caption, i.ResourceSubType, i.Type, "item "+i.InstanceID)))
		}
	}
	if r.hardware.setting("vgpu") != "" {
		names = append(names, "vGPU")
	}
	return names
}
