package vmimport_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/config/proxmox"
	"ringo/config/vmimport"
	"ringo/config/vmware"
)

func fromProxmox(t *testing.T, text string) *vmimport.System {
	vm, err := proxmox.Parse([]byte("name: web\nmemory: 64\n" + text))
	require.NoError(t, err)
	open := func(vmimport.Drive) (vmimport.Disk, error) { return vmimport.Disk{}, nil }
	return vm.Convert(func(names []string) string { return names[0] }, open, nil)
}

// fromVMware takes the settings of a .vmx file, and the slots of its disks. Each disk's UUID ends with its slot.
func fromVMware(t *testing.T, text string, slots ...string) *vmimport.System {
	for _, slot := range slots {
		text += fmt.Sprintf("\n%s.present = TRUE\n%[1]s.fileName = %[1]s.vmdk", slot)
	}
	vm, err := vmware.ParseVMX([]byte("displayName = web\nmemSize = 64\nuuid.bios = 42 1f 24 5c 7f a8 60 fa-6a f6 a4 63 51 ce d0 eb\n" + text))
	require.NoError(t, err)
	return vm.Convert(func(d vmimport.Drive) (vmimport.Disk, error) {
		var controller, unit int
		_, _ = fmt.Sscanf(d.Slot, "scsi%d:%d", &controller, &unit)
		return vmimport.Disk{UUID: fmt.Sprintf("60 00 C2 9a 00 00 00 00-00 00 00 00 00 00 %02x %02x", controller, unit)}, nil
	}, nil)
}

// imported returns the VM as a node reads its definition, and the notes.
func imported(t *testing.T, s *vmimport.System, o vmimport.Options) (*bundle.VM, string) {
	t.Helper()
	o.Pool, o.Machine = "main", "ringo-4"
	o.Networks = vmimport.NetworkMap{Known: []string{"lan"}, Given: map[string]string{"": "lan"}}
	p, err := vmimport.Make(s, o)
	require.NoError(t, err)
	var archive bytes.Buffer
	require.NoError(t, bundle.Make(&archive, []byte("networks: [{name: lan}]\npools: [{name: main, device: sda}]\n"), nil))
	node, err := bundle.Parse(archive.Bytes())
	require.NoError(t, err)
	vm, err := node.ParseVM(p.Definition)
	require.NoError(t, err, "%s", p.Definition)
	return vm, strings.Join(p.Notes, "\n")
}

func disksOf(vm *bundle.VM) (all []string) {
	for i, d := range vm.Disks {
		text := fmt.Sprintln(strings.TrimPrefix(d.Volume, "main/web-"), d.Bus, vm.DiskSlot(i), d.SCSIID, d.Vendor, d.Product, d.Serial, d.WWN)
		all = append(all, strings.Join(strings.Fields(text), " "))
	}
	return all
}

func nicsOf(vm *bundle.VM) (all []string) {
	for i, n := range vm.NICs {
		all = append(all, strings.TrimSpace(fmt.Sprintln(n.Model, vm.NICSlot(i), n.Name)))
	}
	return all
}

const vmwareNICs = `
ethernet0.present = TRUE
ethernet0.virtualDev = vmxnet3
ethernet0.pciSlotNumber = 192
ethernet1.present = TRUE
ethernet1.virtualDev = e1000
ethernet1.pciSlotNumber = 1184
`

func TestAVMwareGuestKeepsItsDevices(t *testing.T) {
	const settings = "disk.EnableUUID = TRUE\nscsi0.virtualDev = pvscsi\nscsi1.virtualDev = pvscsi" + vmwareNICs
	s := fromVMware(t, settings, "scsi0:0", "scsi0:8", "scsi1:0")
	vm, notes := imported(t, s, vmimport.Options{})
	identity := func(end string) string {
		return "VMware Virtual disk" + strings.Repeat(" 6000c29a00000000000000000000"+end, 2)
	}
	require.Equal(t, []string{
		"disk0 pvscsi 1 0:0 " + identity("0000"),
		"disk1 pvscsi 1 8:0 " + identity("0008"),
		"disk2 pvscsi 2 0:0 " + identity("0100"),
	}, disksOf(vm))
	require.Equal(t, []string{"vmxnet3 17 ens192", "e1000e 18 ens161"}, nicsOf(vm))
	require.Equal(t, "VMware-42 1f 24 5c 7f a8 60 fa-6a f6 a4 63 51 ce d0 eb", vm.SMBIOSSerial)
	require.Regexp(t, `^VMware Tools do not run.*\nRingo has no "e1000" NIC, so NIC 1 becomes an e1000e.*$`, notes)

	vm, _ = imported(t, s, vmimport.Options{NewIdentity: true})
	require.Empty(t, vm.SMBIOSSerial)
}

func TestModernDevicesAreThoseOfRelease04(t *testing.T) {
	s := fromVMware(t, "disk.EnableUUID = TRUE\nscsi0.virtualDev = pvscsi"+vmwareNICs, "scsi0:0", "nvme0:0")
	for _, o := range []vmimport.Options{{Devices: v1.DevicesModern}, {BelowLevel05: true}} {
		vm, notes := imported(t, s, o)
		require.Equal(t, []string{"disk0 sata 1", "disk1 nvme 2"}, disksOf(vm))
		require.Equal(t, []string{"e1000e 17", "e1000e 18"}, nicsOf(vm))
		require.Empty(t, vm.SMBIOSSerial)
		for _, want := range []string{"scsi0:0 moves from SCSI to SATA", "do not keep their IDs", "gives them other names"} {
			require.Contains(t, notes, want)
		}
		require.Equal(t, o.BelowLevel05, strings.Contains(notes, "final upgrade"))
	}
}

func TestAProxmoxGuestKeepsItsDevices(t *testing.T) {
	const settings = `scsihw: virtio-scsi-single
boot: order=scsi2
scsi0: nas:1/a.raw,serial=my%2Ddisk,wwn=0x5000C50015EA71AC
scsi2: nas:1/b.raw
virtio0: nas:1/c.raw
net0: virtio=BC:24:11:00:00:01,bridge=vmbr0
net2: vmxnet3=BC:24:11:00:00:02,bridge=vmbr0
net6: virtio=BC:24:11:00:00:03,bridge=vmbr0
smbios1: serial=TGljZW5zZWQgMQ==,base64=1
`
	vm, notes := imported(t, fromProxmox(t, settings), vmimport.Options{})
	require.Equal(t, []string{
		"disk1 virtio-scsi 1 0:0 QEMU QEMU HARDDISK my-disk 5000c50015ea71ac",
		"disk0 virtio-scsi 1 0:2 QEMU QEMU HARDDISK drive-scsi2",
		"disk2 virtio 3",
	}, disksOf(vm))
	require.Equal(t, []string{"disk1", "disk", "cdrom"}, vm.BootOrder, "the boot disk stays /dev/sdb")
	require.Equal(t, []string{"virtio 18", "vmxnet3 20", "virtio 19"}, nicsOf(vm))
	require.Equal(t, "Licensed 1", vm.SMBIOSSerial)
	require.Contains(t, notes, "may give NIC 2 another name")
	require.Contains(t, notes, "no legacy virtio")

	vm, _ = imported(t, fromProxmox(t, settings+"machine: pc-q35-9.0,viommu=intel\n"), vmimport.Options{})
	require.Equal(t, []string{"virtio 18 enp6s18", "vmxnet3 20 enp6s20", "virtio 19"}, nicsOf(vm))
}

func TestDisksOnASharedControllerOfProxmoxKeepTheirReversedOrder(t *testing.T) {
	const disks = "scsihw: virtio-scsi-pci\nscsi0: nas:1/a.raw\nscsi1: nas:1/b.raw\nscsi2: nas:1/c.raw\n"
	vm, _ := imported(t, fromProxmox(t, disks), vmimport.Options{})
	require.Equal(t, []string{"0:0", "0:2", "0:1"}, []string{vm.Disks[0].SCSIID, vm.Disks[1].SCSIID, vm.Disks[2].SCSIID})
}

func TestSubstitutes(t *testing.T) {
	const disk, nic = "scsi0: nas:1/a.raw\n", "net0: virtio=BC:24:11:00:00:01,bridge=vmbr0\n"
	for says, c := range map[string]struct {
		source *vmimport.System
		bus    bundle.DiskBus
	}{
		"no LSI Logic SAS controller, so the boot disk scsi0:0 moves to SATA": {fromVMware(t, "scsi0.virtualDev = lsisas1068", "scsi0:0"), bundle.BusSATA},
		"no IDE controller":                              {fromVMware(t, "", "ide0:0"), bundle.BusSATA},
		"the boot disk scsi0 moves to virtio-scsi":       {fromProxmox(t, disk+"ostype: l26"), bundle.BusVirtioSCSI},
		"the boot disk scsi0 moves to SATA":              {fromProxmox(t, disk+"ostype: win10"), bundle.BusSATA},
		`no "legacy virtio" NIC`:                         {fromProxmox(t, disk+nic+"ostype: wxp\nscsihw: virtio-scsi-pci"), bundle.BusSATA},
		"Windows takes NIC 0 for a new one":              {fromProxmox(t, disk+nic+"ostype: win11\nscsihw: virtio-scsi-pci"), bundle.BusVirtioSCSI},
		"for disks on sata, names in /dev/disk/by-id ch": {fromProxmox(t, "sata0: nas:1/a.raw"), bundle.BusSATA},
	} {
		vm, notes := imported(t, c.source, vmimport.Options{})
		require.Equal(t, c.bus, vm.Disks[0].Bus, says)
		require.Contains(t, notes, says)
	}
}

// Release 0.4 imported each of these, so a value that Ringo cannot keep must not make the definition invalid.
func TestWhatCannotBeKeptIsOnlyNoted(t *testing.T) {
	const twins = "scsihw: pvscsi\nscsi0: nas:1/a.raw,serial=a,wwn=0x5000c50015ea71ac\nscsi1: nas:1/b.raw,serial=a,wwn=0x5000c50015ea71ac\n"
	for says, s := range map[string]*vmimport.System{
		"for disks on pvscsi":      fromProxmox(t, twins+"scsi99: nas:1/c.raw,serial=a%20b,vendor=far-too-long,wwn=0x1\n"),
		"serial number is not ke":  fromProxmox(t, "smbios1: serial="+strings.Repeat("x", 65)),
		"may give NIC 1 another n": fromVMware(t, vmwareNICs+"ethernet1.pciSlotNumber = 192"),
		"may give NIC 0 another n": fromVMware(t, vmwareNICs+"ethernet0.pciSlotNumber = 99999999"),
	} {
		_, notes := imported(t, s, vmimport.Options{})
		require.Contains(t, notes, says)
	}
}

func TestSixtyDisksOfVMware(t *testing.T) {
	var settings string
	var slots []string
	for controller := range 4 {
		settings += fmt.Sprintf("scsi%d.virtualDev = pvscsi\n", controller)
		for unit := range 15 {
			slots = append(slots, fmt.Sprintf("scsi%d:%d", controller, unit+min(unit/7, 1)))
		}
	}
	s := fromVMware(t, settings, slots...)
	vm, _ := imported(t, s, vmimport.Options{})
	controllers, disks := vm.SCSIControllers()
	require.Equal(t, []int{4, 60}, []int{controllers, disks})

	_, err := vmimport.Make(s, vmimport.Options{Devices: v1.DevicesModern})
	require.ErrorContains(t, err, "60 disks that need a PCI slot each")
}

func TestTheAgentAndReadOnlyDisksOfProxmoxAreKept(t *testing.T) {
	const settings = `agent: 1,fstrim_cloned_disks=1
ostype: l26
scsihw: virtio-scsi-single
scsi0: nas:101/a.raw
scsi1: nas:101/b.raw,ro=1
net0: virtio=BC:24:11:00:00:01,bridge=vmbr0
net1: vmxnet3=BC:24:11:00:00:02,bridge=vmbr0
`
	vm, _ := imported(t, fromProxmox(t, settings), vmimport.Options{})
	require.True(t, vm.Agent)
	require.Equal(t, []bool{false, true}, []bool{vm.Disks[0].ReadOnly, vm.Disks[1].ReadOnly})

	vm, notes := imported(t, fromProxmox(t, settings), vmimport.Options{Devices: v1.DevicesModern})
	require.False(t, vm.Agent)
	require.True(t, vm.Disks[1].ReadOnly)
	require.Contains(t, notes, `NIC 1 changes from "vmxnet3" to e1000e`)
	require.NotContains(t, notes, "NIC 0 changes")
}
