package main

import (
	"crypto/sha256"
	"encoding/hex"
	"strings"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
)

var vmFields = withPlainKeys("", []field{
	{name: "name", mode: required, indirect: true, about: "A VM without an id must be off for a rename."},
	{name: "memory", kind: kindSize, mode: required},
	{name: "vcpus", kind: kindNumber, initial: plainKey("vcpus").implied},
	{name: "tags", kind: kindSet},
	{name: "notes", canonical: strings.TrimSpace},
	{name: "running", kind: kindBool, initial: true, indirect: true, about: "Default: true."},
	{name: "disks", kind: kindMap, fields: diskFields, indirect: true, about: "By slot, 1 to 16. Further disks of a SCSI controller have SLOT/TARGET:LUN, such as 1/2:0."},
	{name: "nics", kind: kindMap, fields: nicFields, indirect: true, about: "By slot, 1 to 8."},
	{name: "cdroms", kind: kindList, mode: unmanaged, indirect: true, about: "The volume in each CD drive; \"\" is an empty drive."},
	{name: "cloud_init", kind: kindObject, fields: cloudInitFields, indirect: true},
	{name: "ha", kind: kindObject, fields: haFields, indirect: true, about: "Makes it an HA VM."},

	{name: "folder", mode: unmanaged, about: "Where the page files the VM, such as Shop/Databases."},
	{name: "machine", mode: unmanaged, canonical: canonicalChoice, about: "Default: " + newMachine + "."},
	{name: "os", mode: unmanaged, canonical: canonicalChoice},
	{name: "firmware", mode: unmanaged, canonical: canonicalChoice, about: "uefi, bios, or \"\" for none. Default: uefi, unless kernel is set."},
	{name: "secure_boot", kind: kindBool, mode: unmanaged},
	{name: "tpm", kind: kindBool, mode: unmanaged},
	{name: "nested", kind: kindBool, mode: unmanaged},
	{name: "boot_order", kind: kindList, mode: unmanaged, canonical: canonicalChoice},
	{name: "kernel", mode: unmanaged, canonical: canonicalFile},
	{name: "initrd", mode: unmanaged, canonical: canonicalFile},
	{name: "cmdline", mode: unmanaged, canonical: bundle.PlainCmdline},
	{name: "agent", kind: kindBool, mode: unmanaged, about: "Default: true."},
	{name: "autostart", kind: kindBool, mode: unmanaged, about: "Default: as running."},
	{name: "on_crash", mode: unmanaged, canonical: canonicalChoice},
	{name: "vcpus_max", kind: kindNumber, mode: unmanaged},
	{name: "cpu_cap", kind: kindNumber},
	{name: "cpu_pins", mode: unmanaged, canonical: canonicalPins, about: "The node's CPU for each vCPU in turn, such as 2,4-7."},
	{name: "memory_min", kind: kindSize, mode: unmanaged},
	{name: "memory_max", kind: kindSize, mode: unmanaged},

	{name: "cpuid_hide", key: "cpuid.hide", kind: kindList, mode: unmanaged, about: "Processor features that the guest does not see."},
	{name: "node", mode: createOnly, indirect: true, about: "Where it is created, and afterwards where it is. Default: the provider's node."},
	{name: "wait_for_address", kind: kindNumber, mode: local, indirect: true, about: "Seconds to wait for the guest agent to report an address. Default: 0."},
	{name: "discard_tpm", kind: kindBool, mode: local, indirect: true, about: "Allows the destruction of a VM with a TPM."},
	{name: "id", mode: output, indirect: true, about: "Stays the same through renames. Empty until the upgrade to 0.5 is final."},
	{name: "uuid", mode: output},
	{name: "smbios_serial", mode: unmanaged},
	{name: "addresses", kind: kindList, mode: volatile, indirect: true, about: "As the guest agent reports them."},
	{name: "pending", kind: kindList, mode: volatile, indirect: true, about: "The keys whose change waits for the next start."},
})

var diskFields = withPlainKeys("disks", []field{
	{name: "volume", about: "POOL/NAME."},
	{name: "device", about: "A disk or partition of the node."},
	{name: "san", canonical: canonicalLUN, about: "A LUN, as SAN/NUMBER."},
	{name: "bus", mode: unmanaged, canonical: canonicalChoice},
	{name: "read_only", kind: kindBool, mode: unmanaged},
	{name: "serial", mode: unmanaged},
	{name: "vendor", mode: unmanaged},
	{name: "product", mode: unmanaged},
	{name: "wwn", mode: unmanaged, canonical: canonicalWWN},
	{name: "on_error", mode: unmanaged, canonical: canonicalChoice, about: "report, hold, or \"\" to hold only while space is lacking."},
	{name: "iops", kind: kindNumber},
	{name: "rate", kind: kindSize},
})

var nicFields = withPlainKeys("nics", []field{
	{name: "network", mode: required},
	{name: "vlan", kind: kindNumber},
	{name: "mac", mode: unmanaged, canonical: canonicalMAC},
	{name: "model", mode: unmanaged, canonical: canonicalChoice},
	{name: "name", mode: unmanaged},
	{name: "isolated", kind: kindBool},
	{name: "disconnected", kind: kindBool},
	{name: "addresses", kind: kindList, mode: unmanaged, canonical: canonicalSubnet, about: "The only addresses that the guest may use; tag: in a firewall rule stands for them."},
	{name: "trunk", mode: unmanaged, canonical: withoutSpaces, about: "The VLANs that the guest uses with tags, such as 10,20-29."},
	{name: "extra_macs", kind: kindList, mode: unmanaged, canonical: canonicalExtraMAC, about: "MAC addresses that the guest may use besides mac, or any."},
	{name: "firewall", kind: kindList, about: "Its firewall groups, besides those that have a tag of the VM."},
	{name: "connections", kind: kindNumber},
	{name: "rate", kind: kindSize},
})

var cloudInitFields = withPlainKeys("cloud-init", []field{
	{name: "hostname", mode: unmanaged},
	{name: "user"},
	{name: "ssh_keys", kind: kindList},
	{name: "password_wo", mode: writeOnly, indirect: true, about: "The user's password. The node stores its hash."},
	{name: "password_id", mode: output, indirect: true, about: "Changes with the password, and reveals nothing of it."},
	{name: "address", kind: kindList, canonical: canonicalAddress},
	{name: "gateway", kind: kindList, canonical: canonicalAddress},
	{name: "dns", kind: kindList, canonical: canonicalAddress},
	{name: "search", kind: kindList, mode: unmanaged, about: "DNS search domains."},
	{name: "nic_addresses", kind: kindList, mode: unmanaged, canonical: canonicalNICAddress, about: "Of the other NICs, such as 1=10.0.0.7/24 or 2=dhcp."},
	{name: "user_data", sensitive: true, canonical: verbatim},
	{name: "network_config", sensitive: true, canonical: verbatim},
})

var haFields = []field{
	{name: "priority", kind: kindNumber},
	{name: "anti_affinity", key: "apart"},
	{name: "together"},
	{name: "site"},
	{name: "nodes", kind: kindSet},
	{name: "strict", kind: kindBool},
	{name: "fault_tolerant", kind: kindBool, about: "A secondary continues it without a restart when its node is lost."},
	{name: "secondary_site"},
}

func protectionOf(ha object) v1.Protect {
	return v1.Protect{
		Priority: int(ha.number("priority")), Apart: ha.text("anti_affinity"), Together: ha.text("together"), Site: ha.text("site"),
		Nodes: v1.NamesOf(ha.texts("nodes")...), Strict: ha.flag("strict"),
	}
}

// definedObject returns the attributes that follow from a definition.
func definedObject(d *v1.Definition) object {
	o := fromAPI(vmFields, d)
	disks := object{}
	nics := object{}
	media := []any{}
	for i, key := range diskSlots(d) {
		disks[key] = fromAPI(diskFields, d.Disks[i])
	}
	for i, key := range nicSlots(d) {
		nics[key] = fromAPI(nicFields, d.NICs[i])
	}
	for _, c := range d.CDROMs {
		media = append(media, c.Volume)
	}
	o["name"] = d.Name
	o["disks"] = disks
	o["nics"] = nics
	o["cdroms"] = media
	if d.CloudInit != nil {
		c := fromAPI(cloudInitFields, d.CloudInit)
		o["cloud_init"], c["password_id"] = c, passwordID(d.CloudInit.Password)
	}
	return o
}

// passwordID names a password hash by a digest of its salt, so that the state allows no guessing.
func passwordID(hash string) string {
	if hash == "" {
		return ""
	}
	sum := sha256.Sum256([]byte(hash[:strings.LastIndex(hash, "$")+1]))
	return hex.EncodeToString(sum[:4])
}

// canonicalPins returns a list of CPUs as the node stores it. The node reports a malformed one.
func canonicalPins(text string) string {
	if cpus := bundle.CPUPins(text).CPUs(); cpus != nil {
		return string(bundle.PinsOf(cpus))
	}
	return text
}
