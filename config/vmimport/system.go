package vmimport

import (
	"ringo/api/bundle"
	"ringo/storage/diskimage"
)

// System is a VM of another hypervisor, in Ringo's terms.
type System struct {
	Name           string // as the source has it
	Annotation     string
	UUID           string // as the guest has seen it; "" for a new one
	SerialNumber   string // in SMBIOS; "" if it is not known
	VCPUs          int
	CoresPerSocket int    // 0 if it is not known
	Memory         uint64 // bytes
	OS             bundle.OS
	Firmware       bundle.Firmware
	SecureBoot     bool
	TPM            bool
	UEFIVariables  []byte // an image of OVMF's flash; nil if they are not kept
	Nested         bool   // the guest could run a hypervisor
	CDFirst        bool   // it boots from a CD before its disks
	HasAgent       bool   // it had a port for qemu-guest-agent
	IsFromVMware   bool
	Disks          []Disk // the boot disk first
	Detached       []Disk // the disks with a file that are not connected to the VM
	CDROMs         []Disk // the drives that hold an image
	NICs           []NIC
	Properties     []Property
}

// Disk is a disk or a CD.
type Disk struct {
	Bus      bundle.DiskBus // with modern devices
	Device   DiskDevice     // empty if it is not known
	UUID     string         // from the descriptor of a VMDK
	Name     string         // of its file; "" for an empty disk
	Slot     string         // where it is attached in the source VM; "" in an appliance
	ReadOnly bool
	// The content comes from File in an upload, and from Chain when the node reads the source itself.
	File  diskimage.File
	Chain diskimage.Chain
	Raw   bool   // File is a raw disk, even if it looks like an image format
	Size  uint64 // of an empty disk
	// Capacity is what the source says of a disk with a file; 0 if it says nothing.
	Capacity uint64
}

// UnknownVLAN is the VLAN of a NIC whose port group could not be read. Its mapping must give one.
const UnknownVLAN = -1

// NIC is a network adapter.
type NIC struct {
	Network      string          // the source's name for it
	Alias        string          // a name that maps all networks of this type, such as all LAN segments
	Isolated     bool            // the network did not reach the LAN
	Model        bundle.NICModel // with modern devices
	Device       NICDevice       // empty if it is not known
	Disconnected bool
	MAC          string // "" for a new one
	VLAN         int
	Trunk        []string // VLANs and ranges of them
}

// Networks returns the networks of the NICs, each once.
func (s *System) Networks() (all []string) {
	seen := map[string]bool{}
	for _, n := range s.NICs {
		if !seen[n.Network] {
			all, seen[n.Network] = append(all, n.Network), true
		}
	}
	return all
}
