package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"ringo/internal/passthrough"
	"ringo/node/hostusb"
	"ringo/node/live"

	"ringo/hv"
	"ringo/node/admission"
	"ringo/node/network"
	"ringo/node/seal"
	"ringo/node/storage/hostdisk"
	"ringo/storage/share"
	"ringo/vcpu/mitigation"
)

// ErrHost says that a Host lacks something.
var ErrHost = errors.New("incomplete host")

// Host is what a node needs from the machine under it.
type Host struct {
	// HV runs the VMs. The node sets its Log.
	HV hv.Host
	// Memory is the number of bytes of RAM that all VMs together may take; see
	// admission.Allocatable.
	Memory uint64
	// Runtime is measured and limited by admission control; nil unless the node is all of
	// its program.
	Runtime admission.Runtime
	// FreeFrames is the machine's free memory, in bytes; nil like Runtime.
	FreeFrames func() uint64
	// RandomEviction evicts pages of dynamic VMs without need, to find faults.
	RandomEviction bool
	// PCI has the devices that can be assigned to VMs. It may be nil.
	PCI passthrough.Host
	// SRIOV gives them virtual functions. It may be nil.
	SRIOV passthrough.SRIOV
	// Unbind stops Ringo's driver of one of them, and closes its Disks and NICs.
	Unbind func(address string) error
	// USB has the devices at the USB controllers; nil without any controller.
	USB hostusb.Bus
	// DriverPack is what the boot loader has appended to the bundle, or nil.
	DriverPack []byte
	// DriverSilence is how long a driver VM may miss its heartbeats; 0 is 2 s.
	DriverSilence time.Duration
	// GuestCPUs is the number of processors that run guests, and HostTime how long Ringo's own threads have
	// run on each, on average. That may be nil.
	GuestCPUs int
	HostTime  func() time.Duration
	// OwnUse returns the time that all CPUs have spent on Ringo itself, and the bytes of its heap and stacks. It may be
	// nil.
	OwnUse func() (cpu time.Duration, memory uint64)
	// Progress shows a line on the machine's consoles while Load waits. It may be nil.
	Progress func(line string)
	// PowerOff turns the machine off. It returns only if that failed.
	PowerOff func()
	// Restart does so and turns it on again. A machine may lack it.
	Restart func()
	// Live restarts it without the firmware. A machine may lack it.
	Live live.Machine
	// SteerClock moves the machine's clock by step, and lets it run faster by so many
	// billionths. Without it no time server is asked.
	SteerClock func(step time.Duration, perBillion int64)
	// SetRTC sets the battery-backed clock, from which the next boot takes its time. It may be nil.
	SetRTC func(time.Time)
	// Slot is the slot of the running image, on a disk with two slots (package medium); empty if the node was booted in
	// another way.
	Slot string
	// Boot has the bundle that the boot loader has passed, which tells the boot disks from others with two slots.
	Boot seal.Boot
	// BootOptions are the options that have come with the image in Slot.
	BootOptions string
	// CheckBootOptions refuses words that are no valid options for this machine. It may be nil.
	CheckBootOptions func(words []string) error
	// TPM is the machine's own; nil if it has none.
	TPM seal.TPM
	// Gaps are the processor's vulnerabilities against which no mitigation is in force.
	Gaps []mitigation.Gap
	// BIOS says that the machine was booted by a BIOS, not by UEFI.
	BIOS bool
	// Report describes the machine for those who look into a fault. It names nothing of
	// what runs on it. A machine may lack it.
	Report func() string
	// DialSAN connects to a portal of a SAN, or to a NAS; nil: by the node's networks.
	DialSAN func(ctx context.Context, protocol, address string) (net.Conn, error)
	// OpenShare returns the client of a share on a NAS. If it is nil, the node uses its NFS or SMB client.
	OpenShare func(share.Config) (share.FS, error)
	// Disks and NICs are the machine's own.
	Disks []hostdisk.Disk
	NICs  []network.NIC
	// LateDisks takes the place of Disks after a live restart. It starts their drivers, and is called once the guests run.
	LateDisks func() []hostdisk.Disk
}

func (h *Host) check() error {
	if h.PowerOff == nil {
		return fmt.Errorf("%w: it has no way to turn the machine off", ErrHost)
	}
	return nil
}
