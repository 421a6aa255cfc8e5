package proxmox

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/config/vmimport"
)

func convert(t *testing.T, text string, files ...string) (*VM, *vmimport.System, []string) {
	vm, err := Parse([]byte(text))
	require.NoError(t, err)
	var opened []string
	find := func(names []string) string {
		if i := slices.IndexFunc(names, func(n string) bool { return slices.Contains(files, n) }); i >= 0 {
			return names[i]
		}
		return ""
	}
	s := vm.Convert(find, func(d vmimport.Drive) (vmimport.Disk, error) {
		opened = append(opened, d.Path+" "+string(d.Format)+" "+string(d.Bus))
		return vmimport.Disk{Capacity: d.Capacity}, nil
	}, nil)
	return vm, s, opened
}

func TestConvert(t *testing.T) {
	vm, s, opened := convert(t, `#Owner%3A ann
#second line
bios: ovmf
boot: order=ide2;scsi10;net0
cores: 2
efidisk0: nas:101/vm-101-disk-0.qcow2,efitype=4m,pre-enrolled-keys=1,size=528K
ide0: nas:101/vm-101-cloudinit.qcow2,media=cdrom
ide1: none,media=cdrom
ide2: nas:iso/debian.iso,media=cdrom,size=631M
memory: current=3072
name: web
net0: virtio=BC:24:11:AA:00:01,bridge=vmbr0,firewall=1,tag=30
net1: model=rtl8139,macaddr=BC:24:11:AA:00:02,bridge=vmbr1,link_down=1,trunks=5;7-9
ostype: l26
parent: before
scsi2: local-lvm:vm-101-disk-2,size=4M
scsi10: nas:100/base-100-disk-0.qcow2/101/vm-101-disk-1.qcow2,iothread=1,size=32G
scsihw: virtio-scsi-single
smbios1: uuid=7D1A2B3C-0000-4000-8000-00000000000A
sockets: 2
tpmstate0: nas:101/vm-101-disk-3.raw,size=4M,version=v2.0
unused0: nas:101/vm-101-disk-9.raw
usb0: host=1234:5678

[before]
memory: 512
scsi3: nas:101/vm-101-disk-7.raw
vmstate: nas:101/vm-101-state-before.raw
`, "template/iso/debian.iso", "vm-101-disk-2.raw", "images/101/vm-101-disk-1.qcow2")
	require.Empty(t, vm.Obstacles)
	require.Equal(t, []string{"template/iso/debian.iso raw ", "images/101/vm-101-disk-1.qcow2 qcow2 virtio", "vm-101-disk-2.raw raw virtio"}, opened)
	require.EqualValues(t, 32<<30, s.Disks[0].Capacity)
	s.Disks, s.CDROMs = nil, nil
	require.Equal(t, &vmimport.System{
		Name: "web", Annotation: "Owner: ann\nsecond line", UUID: "7d1a2b3c-0000-4000-8000-00000000000a", VCPUs: 4, CoresPerSocket: 2, Memory: 3 << 30, OS: bundle.OSLinux,
		Firmware: bundle.FirmwareUEFI, SecureBoot: true, TPM: true, CDFirst: true, NICs: []vmimport.NIC{
			{Network: "vmbr0", Model: bundle.ModelVirtio, MAC: "bc:24:11:aa:00:01", VLAN: 30, Device: vmimport.NICDevice{Model: bundle.ModelVirtio, Slot: 18}},
			{
				Network: "vmbr1", Model: bundle.ModelE1000e, MAC: "bc:24:11:aa:00:02", Disconnected: true, Trunk: []string{"5", "7-9"},
				Device: vmimport.NICDevice{Model: bundle.ModelE1000e, Lacks: "rtl8139", Slot: 19},
			},
		},
	}, s)
	for _, want := range []string{`snapshot "before"`, "cloud-init drive ide0", "firewall rules", "new TPM", "disk-9", "usb0"} {
		require.Contains(t, strings.Join(vm.Notes, "\n"), want)
	}
}

func TestTheModernBusOfWindowsIsSATA(t *testing.T) {
	_, _, opened := convert(t, "ostype: win11\nbootdisk: scsi0\nscsihw: virtio-scsi-pci\nide0: a:1/b.vmdk\nscsi0: a:1/a.raw\n", "a.raw", "b.vmdk")
	require.Equal(t, []string{"a.raw raw sata", "b.vmdk vmdk sata"}, opened)
}

func TestRefusals(t *testing.T) {
	for text, says := range map[string]string{
		"scsi0: /dev/disk/by-id/wwn-0x5": "of the host", "sata1: zfs:vm-1-disk-0": `as "vm-1-disk-0.raw"`, "lock: suspended": "hibernated",
		"lock: migrate": "locked", "arch: aarch64": "aarch64",
	} {
		vm, _, _ := convert(t, "memory: 64\n"+text)
		require.Contains(t, strings.Join(vm.Obstacles, "\n"), says)
	}
	for text, says := range map[string]string{
		"rootfs: a:b\nmemory: 64": "container", "memory: lots": `memory: found "lots"`, "memory: 64\ncores: 0": "cores", "s3cret": "line 1 is not", "a: b": "no configuration",
	} {
		_, err := Parse([]byte(text))
		require.ErrorContains(t, err, says)
	}
}

// Proxmox VE numbers the disks of each storage from 0, and a move leaves the old one as unused.
func TestNamesakesOnTwoStorages(t *testing.T) {
	for text, refused := range map[string]int{
		"scsi0: nas:1/vm-1-disk-0.raw\nscsi1: local:1/vm-1-disk-0.raw":       2,
		"scsi0: local:1/vm-1-disk-0.raw\nunused0: nas:1/vm-1-disk-0.raw":     1,
		"scsi0: local:1/vm-1-disk-0.raw\nefidisk0: nas:1/vm-1-disk-0.raw":    1,
		"scsi0: local-lvm:vm-1-disk-1\nscsi1: tank:vm-1-disk-1":              2,
		"scsi0: nas:1/vm-1-disk-0.raw\nunused0: local-lvm:vm-1-disk-0":       0,
		"ide0: nas:iso/a.iso,media=cdrom\nide1: local:iso/a.iso,media=cdrom": 0,
	} {
		vm, _, _ := convert(t, "memory: 64\n"+text, "images/1/vm-1-disk-0.raw", "vm-1-disk-1.raw", "a.iso")
		require.Len(t, vm.Obstacles, refused, text)
	}
}

func TestNesting(t *testing.T) {
	for line, want := range map[string][2]bool{
		"cpu: x86-64-v3":                       {},
		"cpu: host":                            {false, true},
		"cpu: cputype=host,flags=-nested-virt": {},
		"cpu: EPYC,flags=+aes;+nested-virt":    {true, false},
		"args: -cpu 'host,+vmx'":               {true, false},
	} {
		vm, s, _ := convert(t, "name: a\nmemory: 512\n"+line)
		require.Equal(t, want, [2]bool{s.Nested, strings.Contains(strings.Join(vm.Notes, " "), "nested=true")}, line)
	}
}

func TestDroppedOptionsAreNamed(t *testing.T) {
	vm, _, _ := convert(t, `scsi0: nas:101/a.raw,backup=0,mbps_wr=10
ide2: none,media=cdrom
net0: virtio=BC:24:11:00:00:01,bridge=vmbr0,firewall=1,mtu=1
net1: virtio=BC:24:11:00:00:02,bridge=vmbr0,mtu=1400,rate=10
smbios1: manufacturer=QWNtZQ==,base64=1
`, "a.raw")
	wanted := []string{"CD drive ide2", "scsi0 was left out of backups", "limits of the disk scsi0", "firewall rules of net0", "rate limit of net1", "MTU of net1", "SMBIOS"}
	require.Len(t, vm.Notes, len(wanted), vm.Notes)
	for i, want := range wanted {
		require.Contains(t, vm.Notes[i], want)
	}
}

func TestSockets(t *testing.T) {
	vm, s, _ := convert(t, "memory: 64\nsockets: 2\ncores: 6\naffinity: 0-11\n")
	require.Equal(t, []int{12, 6}, []int{s.VCPUs, s.CoresPerSocket})
	require.Contains(t, strings.Join(vm.Notes, "\n"), "affinity")
}
