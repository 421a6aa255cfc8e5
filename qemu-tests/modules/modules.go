package modules

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
)

// Dir is where the RAM disk has the modules.
const Dir = "/modules"

// Names returns the modules, each after its dependencies.
func Names() []string {
	return []string{
		"virtio_ring", "virtio", "virtio_pci_legacy_dev", "virtio_pci_modern_dev", "virtio_pci",
		"virtio_blk", "failover", "net_failover", "virtio_net", "virtio_mem",
	}
}

// Balloon is the module of virtio-balloon. Load leaves it out.
const Balloon = "virtio_balloon"

// PowerButton returns the modules that make the ACPI power button an input
// device. Load does not load them.
func PowerButton() []string { return []string{"button", "evdev"} }

// Sockets are the modules of AF_VSOCK, likewise. Load leaves them out.
func Sockets() []string {
	return []string{"vsock", "vmw_vsock_virtio_transport_common", "vmw_vsock_virtio_transport"}
}

// LIO are the modules of the kernel's iSCSI target, likewise. Load leaves them out.
func LIO() []string {
	return []string{"configfs", "scsi_common", "target_core_mod", "target_core_file", "iscsi_target_mod"}
}

// Bonding are the modules of the bonding driver, likewise. Load leaves them out.
func Bonding() []string { return []string{"tls", "bonding"} }

// Switch returns the modules for bonding, the bridge and VLANs.
func Switch() []string { return append(Bonding(), "llc", "stp", "bridge", "garp", "mrp", "8021q") }

// Netfilter returns the modules of the driver pack's kernel for a bridge with a
// firewall and NAT.
func Netfilter() []string {
	return []string{"crc32c-intel", "tun", "nf_conntrack_bridge", "nft_meta_bridge", "nft_ct", "nft_chain_nat", "nft_masq"}
}

// NVMet are the modules of the NVMe/TCP target and of its NIC, likewise, in the newer kernel that
// has them.
func NVMet() []string {
	return []string{"failover", "net_failover", "virtio_net", "configfs", "loop", "nvmet", "nvmet-tcp"}
}

// Initiators are the modules of the kernel's iSCSI and NVMe/TCP initiators, likewise, with CRC-32C
// by the processor's instruction.
func Initiators() []string {
	return []string{
		"crc32c-intel", "scsi_common", "scsi_mod", "sd_mod", "scsi_transport_iscsi", "libiscsi", "libiscsi_tcp", "iscsi_tcp",
		"nvme-fabrics", "nvme-tcp",
	}
}

// Load loads the modules from a folder. A kernel that has them already, or that the
// modules are not for, stays as it is.
func Load(dir string) error {
	if _, err := os.Stat(dir); errors.Is(err, os.ErrNotExist) {
		return nil
	}
	var errs []error
	for _, n := range Names() {
		err := LoadOne(dir, n)
		if errors.Is(err, syscall.ENOEXEC) {
			return nil // built for another kernel
		}
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// LoadOne loads a module, if the kernel does not have it yet.
func LoadOne(dir, name string) error {
	if err := load(filepath.Join(dir, name+".ko")); !errors.Is(err, syscall.EEXIST) {
		return err
	}
	return nil
}

// NFSServer returns the modules of the driver pack for a NAS.
func NFSServer() []string {
	return []string{"virtio_net", "virtio_blk", "crc32c_generic", "ext4", "nfsd"}
}

// NFSClient returns the modules of the driver pack for an NFS client.
func NFSClient() []string { return []string{"virtio_net", "nfsv4"} }

// USB returns the modules for USB disks and serial adapters.
func USB() []string { return []string{"xhci-pci", "sd_mod", "usb-storage", "ftdi_sio"} }
