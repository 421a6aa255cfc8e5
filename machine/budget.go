package machine

import (
	"ringo/boot/layout"
	"ringo/devices/ahci"
	"ringo/devices/backlog"
	"ringo/devices/e1000e"
	"ringo/devices/nvme"
	"ringo/devices/pvscsi"
	"ringo/devices/scsi"
	"ringo/devices/tpm"
	"ringo/devices/uart"
	"ringo/devices/virtio/balloon"
	"ringo/devices/virtio/blk"
	"ringo/devices/virtio/console"
	"ringo/devices/virtio/mem"
	"ringo/devices/virtio/net"
	"ringo/devices/virtio/rng"
	"ringo/devices/virtio/scsihost"
	"ringo/devices/virtio/serial"
	"ringo/devices/virtio/vsock"
	"ringo/devices/vmxnet3"
	"ringo/memory"
)

// Shape holds the parameters that determine a machine's host memory.
type Shape struct {
	Version Version
	Options
	VCPUs, Disks, NICs int
	HotAdd             bool
}

const (
	pcBytes = 32 << 10 // the devices of a PC, the buses and the root complex
	// q35Bytes are the files of fw_cfg, the stored UEFI variables, and their three copies
	// while they are stored again.
	q35Bytes = 2 << 20
	// requestBytes is the heap that the queues of all devices share for pins and buffer lists.
	requestBytes = 512 << 10
)

// HostMemory returns the worst-case heap of the machine's devices. fixed suffices for each of them
// to make progress; they need shared in Config.Budget to run at full speed.
func (s Shape) HostMemory() (fixed, shared uint64) {
	fixed = pcBytes
	if s.COM2 {
		fixed += 2 * uart.QueueSize // its input, and as much for the rest
	}
	if !s.Version.Has(PCI) {
		return fixed, 0
	}
	fixed += uint64(s.Disks)*s.diskMemory() + uint64(s.NICs)*s.nicMemory()
	if s.Version.Has(Q35) {
		fixed += q35Bytes
	}
	if s.Version.Has(RNG) {
		fixed += rng.HostMemory()
	}
	if s.Version.Has(Balloon) {
		fixed += balloon.HostMemory()
	}
	if s.VirtioConsole {
		fixed += console.HostMemory()
	}
	if s.Vsock {
		fixed += vsock.HostMemory()
	}
	if s.Agent {
		fixed += serial.HostMemory()
	}
	if s.TPM {
		fixed += tpm.HostMemory
	}
	if s.HotAdd {
		fixed += mem.HostMemory()
	}
	// One full backlog forevery four receive queues.
	backlogs := s.NICs * (min(s.VCPUs, net.MaxPairs) + 3) / 4
	return fixed, uint64(min(s.Disks+s.NICs, 1))*requestBytes + uint64(max(backlogs, s.NICs))*backlog.Size
}

// diskMemory returns the heap of a disk on the most expensive bus. A CD drive counts as a disk.
func (s Shape) diskMemory() uint64 {
	n := blk.HostMemory(min(s.VCPUs, blk.MaxQueues))
	if s.Version.Has(Q35) {
		n = max(n, ahci.HostMemory(), nvme.HostMemory(s.VCPUs))
	}
	return n
}

// SCSIMemory returns the heap that a SCSI controller with all its disks needs, beyond that of the one disk for which it counts.
func (s Shape) SCSIMemory() uint64 {
	const unitBytes = 1 << 10
	need := max(scsihost.HostMemory(min(s.VCPUs, scsihost.MaxQueues)), pvscsi.HostMemory()) + scsi.MaxUnits*unitBytes
	return need - min(need, s.diskMemory())
}

// nicMemory returns the heap of the most expensive NIC model.
func (s Shape) nicMemory() uint64 {
	n := net.HostMemory(min(s.VCPUs, net.MaxPairs))
	if s.Version.Has(Q35) {
		n = max(n, e1000e.HostMemory, vmxnet3.HostMemory)
	}
	return n
}

// DeviceMemory returns the guest memory that the machine takes besides its RAM: ROM and framebuffer.
func (s Shape) DeviceMemory() uint64 {
	if !s.Version.Has(Q35) {
		return 0
	}
	const step = uint64(memory.Page2M)
	return (s.Firmware.Kind.romSize()+uint64(memory.Page4K)+step-1)/step*step + layout.VideoSize
}
