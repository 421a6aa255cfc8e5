package vmexport

import (
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
)

// NotesOnOVA returns what the user must know about the OVA of an export, one sentence each.
func NotesOnOVA(x *v1.Export) (all []string) {
	for _, what := range x.Omitted {
		all = append(all, "not in the export: "+what)
	}
	if keys := settingsNotInOVA(x); keys != "" {
		all = append(all, "not in the export: "+keys)
	}
	if x.Definition.Firmware == "" {
		all = append(all, "the node loads its kernel; elsewhere it boots only if its first disk has a boot loader for BIOS")
	}
	return all
}

// settingsNotInOVA names the settings of a VM that its OVA does not have.
func settingsNotInOVA(x *v1.Export) string {
	d := &x.Definition
	var keys []string
	add := func(prefix string, set map[string]bool) {
		for key, isSet := range set {
			if isSet {
				keys = append(keys, prefix+key)
			}
		}
	}
	add("", map[string]bool{
		"tags": len(d.Tags) > 0, "memory-min": d.MemoryMin != 0 && d.MemoryMin != d.Memory, "memory-max": d.MemoryMax > d.Memory && d.MemoryHotAdd != string(bundle.HotAddManual), "memory-group": d.MemoryGroup != "",
		"vcpus-max": d.VCPUsMax != 0, "cpu-cap": d.CPUCap != 0, "boot-order": len(d.BootOrder) > 0, "cmdline": d.Cmdline != "",
		"on-crash": d.OnCrash != "" && d.OnCrash != "stop", "on-poweroff": d.OnPoweroff == "restart", "start-delay": d.StartDelay != 0,
		"clock": d.Clock == "local" && d.OS != "windows", "clock-offset": d.ClockOffset != "" && d.ClockOffset != "0s",
		"cloud-init": d.CloudInit != nil, "unattend": d.Unattend != "", "agent": d.Agent, "vsock": d.Vsock, "pci": len(d.PCI) > 0, "usb": len(d.USB) > 0, "snapshot-every": d.SnapshotEvery != "",
		"cores-per-socket": d.CoresPerSocket != 0 && d.VCPUs%d.CoresPerSocket != 0, "cpu-reservation": d.CPUReservation != 0, "cpu-pins": d.CPUPins != "", "second-serial-port": d.SecondSerialPort,
		"cpuid": len(d.CPUID.Hide) > 0 || d.CPUID.Baseline != "" && d.CPUID.Baseline != "host",
	})
	for _, exported := range x.Disks {
		k := &d.Disks[exported.Number]
		add(fmt.Sprintf("disks[%d].", exported.Number), map[string]bool{"read-only": k.ReadOnly, "serial": k.Serial != "", "iops": k.IOPS != 0, "rate": k.Rate != 0, "on-error": k.OnError == "hold"})
	}
	for i, n := range d.NICs {
		add(fmt.Sprintf("nics[%d].", i), map[string]bool{
			"mac": true, "vlan": n.VLAN != 0, "addresses": len(n.Addresses) > 0, "isolated": n.Isolated, "rate": n.Rate != 0,
			"trunk": n.Trunk != "", "extra-macs": len(n.ExtraMACs) > 0, "promiscuous": n.Promiscuous,
		})
	}
	slices.Sort(keys)
	if d.Firmware == "uefi" {
		keys = append(keys, "the UEFI variables")
	}
	if d.TPM != nil && *d.TPM {
		keys = append(keys, "the TPM with its keys")
	}
	return strings.Join(keys, ", ")
}
