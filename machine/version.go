package machine

import (
	"fmt"
	"strings"

	"ringo/boot/layout"
	"ringo/devices/virtio"
	"ringo/devices/virtio/balloon"
	"ringo/devices/virtio/blk"
	"ringo/devices/virtio/console"
	"ringo/devices/virtio/mem"
	"ringo/devices/virtio/net"
	"ringo/devices/virtio/scsihost"
	"ringo/devices/virtio/vsock"
)

// The names of the machine versions.
const (
	Ringo1 = "ringo-1" // a PC without PCI
	Ringo2 = "ringo-2" // the same with PCI Express
	Ringo3 = "ringo-3" // a Q35, with firmware and a screen
	Ringo4 = "ringo-4" // the same with what Windows and the BSDs expect
	Ringo5 = "ringo-5" // the same with what Hyper-V as a guest needs for a fast clock
)

// Version describes a machine version. A released descriptor never changes: saved and migrating
// guests depend on it.
type Version struct {
	Name string
	// Layout returns the guest-physical memory map for a RAM size.
	Layout func(ram uint64) (*layout.Layout, error)
	// Devices are the devices that the machine has in addition to a PC's.
	Devices DeviceSet
	// Virtio are the features that its virtio devices offer.
	Virtio virtio.FeatureSet
	// PVEOI enables KVM's paravirtual end of interrupt.
	PVEOI bool
	// ProbedMSRs adds the MSRs that guests use without asking CPUID (msr.Probed).
	ProbedMSRs bool
	// Hypercalls adds the enlightenments to Hyper-V's interface.
	Hypercalls bool
	// FullSMBIOS is smbios.Config.Full.
	FullSMBIOS bool
	// StableTSC adds Hyper-V's re-enlightenment and its control of the invariant TSC, for a guest that may run a hypervisor.
	StableTSC bool
}

// DeviceSet is a set of the devices that only some machine versions have.
type DeviceSet uint32

// The members of a DeviceSet. All others need PCI.
const (
	PCI           DeviceSet = 1 << iota // the root complex, with the VM's disks and NICs
	RNG                                 // virtio-rng
	Balloon                             // virtio-balloon
	VirtioConsole                       // present if Config.VirtioConsole asks for it
	Vsock                               // present if Config.Vsock asks for it
	Q35                                 // the chipset that firmware runs on, with NVRAM; a triple fault resets it
)

var virtioV1 = virtio.FeatureSet{
	Transport: virtio.TransportV1, Block: blk.FeaturesV1, Net: net.FeaturesV1,
	Balloon: balloon.FeaturesV1, Console: console.FeaturesV1, Vsock: vsock.FeaturesV1, Mem: mem.FeaturesV1,
	SCSI: scsihost.FeaturesV1,
}

const virtioDevices = PCI | RNG | Balloon | VirtioConsole | Vsock

// versions are the machine versions that this build knows, oldest first.
var versions = []Version{
	{Name: Ringo1, Layout: layout.New},
	{Name: Ringo2, Layout: layout.New, Devices: virtioDevices, Virtio: virtioV1},
	{Name: Ringo3, Layout: layout.NewQ35, Devices: virtioDevices | Q35, Virtio: virtioV1, PVEOI: true},
	{
		Name: Ringo4, Layout: layout.NewQ35, Devices: virtioDevices | Q35, Virtio: virtioV1, PVEOI: true,
		ProbedMSRs: true, Hypercalls: true, FullSMBIOS: true,
	},
	{
		Name: Ringo5, Layout: layout.NewQ35, Devices: virtioDevices | Q35, Virtio: virtioV1, PVEOI: true,
		ProbedMSRs: true, Hypercalls: true, FullSMBIOS: true, StableTSC: true,
	},
}

// Has reports whether the version has all of the devices.
func (v Version) Has(d DeviceSet) bool { return v.Devices&d == d }

// Versions returns the names of the machine versions that this build knows, oldest first.
func Versions() []string {
	names := make([]string, len(versions))
	for i, v := range versions {
		names[i] = v.Name
	}
	return names
}

// Lookup finds a machine version by its name. The error lists the known names.
func Lookup(name string) (Version, error) {
	for _, v := range versions {
		if v.Name == name {
			return v, nil
		}
	}
	return Version{}, fmt.Errorf("machine %q is not known; this node knows %s", name, strings.Join(Versions(), ", "))
}
