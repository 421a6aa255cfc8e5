package emulator

import (
	"errors"
	"fmt"
	"strings"
)

// Hardware is the kind of machine. It implements pflag.Value.
type Hardware string

// The kinds. The zero value is Basic.
const (
	Basic Hardware = "basic" // NVMe disks and a virtio NIC
	// Server has an IOMMU, a RAID controller and a NIC, each in a driver VM. Ringo has a driver for each
	// of QEMU's NICs with MSI, so a boot option turns that one off.
	Server Hardware = "server"
)

// DriverVMMemory is what the driver VMs of a Server take.
const DriverVMMemory = 1152 << 20

func (h Hardware) String() string { return string(h) }

// Type implements pflag.Value.
func (Hardware) Type() string { return "string" }

// Set implements pflag.Value.
func (h *Hardware) Set(s string) error {
	if s != string(Basic) && s != string(Server) {
		return errors.New("expected basic or server")
	}
	*h = Hardware(s)
	return nil
}

// ServerNames maps the disk names of a Basic machine to the disk names of a
// Server.
var ServerNames = strings.NewReplacer("nvme0n1p", "sda", "nvme1n1p", "sdb", "nvme2n1p", "sdc", "nvme0n1", "sda", "nvme1n1", "sdb", "nvme2n1", "sdc")

// board returns the arguments for all but the disks and the NIC. A card in a slot of its own can be reset.
func (h Hardware) board() []string {
	if h != Server {
		return nil
	}
	return []string{
		"-machine", "q35", "-device", "intel-iommu,intremap=on",
		"-device", "pcie-root-port,id=slot1,chassis=1", "-device", "pcie-root-port,id=slot2,chassis=2",
		"-device", "megasas-gen2,id=raid,bus=slot1",
	}
}

func (h Hardware) disk(number int, id string) string {
	if h == Server {
		return fmt.Sprintf("scsi-hd,bus=raid.0,scsi-id=%d,drive=%s,serial=%[2]s", number, id)
	}
	return "nvme,drive=" + id + ",serial=" + id
}

func (h Hardware) nic() string {
	if h == Server {
		return "vmxnet3,netdev=net,bus=slot2"
	}
	return "virtio-net-pci,netdev=net"
}

func (h Hardware) options(given string) string {
	if h == Server {
		return strings.TrimSpace("driver-vm=vmxnet3 " + given)
	}
	return given
}
