package vmware

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/config/vmimport"
	"ringo/internal/charset"
)

const base = "memSize = \"64\"\r\nuuid.bios = \"42 1f 24 5c 7f a8 60 fa-6a f6 a4 63 51 ce d0 eb\"\r\n"

func parseAnyEncoding(text []byte) (*VM, error) {
	text, err := charset.ToUTF8(text)
	if err != nil {
		return nil, err
	}
	return ParseVMX(text)
}

func convert(t *testing.T, text string, skip ...string) (*VM, *vmimport.System) {
	vm, err := parseAnyEncoding([]byte(text))
	require.NoError(t, err)
	s := vm.Convert(func(d vmimport.Drive) (vmimport.Disk, error) {
		if strings.HasPrefix(d.Path, "missing") {
			return vmimport.Disk{}, errors.New("no such file")
		}
		return vmimport.Disk{}, nil
	}, skip)
	for _, disks := range [][]vmimport.Disk{s.Disks, s.CDROMs} {
		for i := range disks {
			require.Contains(t, vm.Slots, disks[i].Slot)
			disks[i].Slot, disks[i].Device = "", vmimport.DiskDevice{}
		}
	}
	for i := range s.NICs { // the tests of vmimport check the devices
		s.NICs[i].Device = vmimport.NICDevice{}
	}
	return vm, s
}

func drive(slot, file, kind string) string {
	return fmt.Sprintf("%s.present = \"TRUE\"\n%[1]s.fileName = \"%s\"\n%[1]s.deviceType = \"%[3]s\"\n", slot, file, kind)
}

func TestVMX(t *testing.T) {
	_, s := convert(t, "#!/usr/bin/vmware\n.encoding = \"windows-1252\"\n"+base+`DISPLAYNAME="B`+"\xfc"+`ro 100%25"
annotation = "say |22hi|22|0D|0Aa|7Cb # c|7C22"
numvcpus = 1
NumVCPUs = 4 # the last one counts
firmware = "EFI"
uefi.secureBoot.enabled = "true"
guestOS = "windows2019srv-64"
bios.bootOrder = "CDROM,hdd"
bios.hddOrder = "nvme0:0"
ethernet10.present = "TRUE"
ethernet10.connectionType = "nat"
ethernet10.generatedAddress = "00:0C:29:00:00:02"
ethernet10.startConnected = "FALSE"
ethernet2.present = "TRUE"
ethernet2.networkName = "VM Network"
ethernet2.addressType = "static"
ethernet2.address = "00:50:56:00:00:01"
ethernet2.generatedAddress = "00:0c:29:00:00:09"
ethernet3.present = "FALSE"
`+drive("scsi0:10", "c.vmdk", "")+drive("SCSI0:2", `sub\b.vmdk`, "scsi-hardDisk")+drive("nvme0:0", "a.vmdk", "")+
		drive("ide1:0", "x.iso", "cdrom-image")+drive("sata0:1", "auto detect", "cdrom-raw"))
	require.Equal(t, &vmimport.System{
		Name: "Büro 100%", Annotation: "say \"hi\"\na|b # c|22", UUID: "5c241f42-a87f-fa60-6af6-a46351ced0eb", VCPUs: 4, CoresPerSocket: 1, Memory: 64 << 20,
		OS: bundle.OSWindows, Firmware: bundle.FirmwareUEFI, SecureBoot: true, CDFirst: true,
		SerialNumber: "VMware-42 1f 24 5c 7f a8 60 fa-6a f6 a4 63 51 ce d0 eb", IsFromVMware: true,
		Disks:  []vmimport.Disk{{Bus: bundle.BusNVMe, Name: "a.vmdk"}, {Bus: bundle.BusSATA, Name: "sub/b.vmdk"}, {Bus: bundle.BusSATA, Name: "c.vmdk"}},
		CDROMs: []vmimport.Disk{{Name: "x.iso"}},
		NICs: []vmimport.NIC{
			{Network: "VM Network", Model: bundle.ModelE1000e, MAC: "00:50:56:00:00:01"},
			{Network: "nat", Model: bundle.ModelE1000e, MAC: "00:0c:29:00:00:02", Disconnected: true},
		},
	}, s)
	_, s = convert(t, "\xff\xfe"+strings.Join(strings.Split(base, ""), "\x00")+"\x00")
	require.EqualValues(t, 64<<20, s.Memory)
}

func TestUUIDIsTheOneThatTheGuestHasSeen(t *testing.T) {
	const printed, swapped = "421f245c-7fa8-60fa-6af6-a46351ced0eb", "5c241f42-a87f-fa60-6af6-a46351ced0eb"
	for more, want := range map[string]string{
		"virtualHW.version = 11": printed, "virtualHW.version = 13": swapped, "virtualHW.version = 11\nguestOS = winNetStandard": swapped,
		"virtualHW.version = 13\nacpi.smbiosVersion2.7 = FALSE": printed, "uuid.bios = 12": "",
	} {
		_, s := convert(t, base+more)
		require.Equal(t, want, s.UUID, more)
	}
}

func TestNoDiskIsLeftOutWithoutAWord(t *testing.T) {
	disk := drive("scsi0:0", "a.vmdk", "")
	for text, want := range map[string]string{
		drive("scsi0:1", "missing.vmdk", ""):                                      `obstacles [the disk scsi0:1, "missing.vmdk": no such file`,
		drive("scsi0:1", "a.vmdk", "rawDisk"):                                     "obstacles [the disk scsi0:1, \"a.vmdk\": it is a raw device mapping",
		disk + "scsi0:0.sharing = multi-writer":                                   "obstacles [the disk scsi0:0, \"a.vmdk\": it is shared",
		"sata0:0.present = TRUE":                                                  "has no fileName",
		disk + "scsi0.present = FALSE":                                            `"a.vmdk", is left out, since it is not connected`,
		"ide0:0.fileName = a.vmdk":                                                `"a.vmdk", is left out, since it is not connected`,
		drive("scsi0:5", "a.vmdk", "rawDisk"):                                     "as requested",
		drive("ide0:0", "missing", "cdrom-image"):                                 `the CD ide0:0, "missing", is left out`,
		drive("ide0:0", "a.iso", "cdrom-image") + "ide0:0.startConnected = FALSE": `"a.iso", is left out: it is not connected`,

		disk + "disk.EnableUUID = TRUE":             "which the source does not give",
		disk + drive("sata0:0", "b.vmdk", ""):       "check that scsi0:0",
		"checkpoint.vmState = a.vmss":               "obstacles [the VM is suspended",
		"pciPassthru0.present = TRUE":               `passthrough devices are left out: ["pcipassthru0"]`,
		"vtpm.present = TRUE\nnvdimm0:0.present=1":  "obstacles [the persistent memory",
		"vtpm.present = TRUE\nencryption.keySafe=x": "new TPM",
	} {
		vm, _ := convert(t, base+text, "scsi0:5")
		require.Contains(t, fmt.Sprint(vm.Notes, " obstacles ", vm.Obstacles), want)
	}
}

func TestRefusedVMX(t *testing.T) {
	for text, want := range map[string]string{
		"encryption.keySafe = x": "is encrypted", "a = b": "memsize", base + "numvcpus = 0": "numvcpus", base + "a = \"\xfc\"": "declares no encoding",
		base + `scsi0:0.fileName = "a.vm`: "line 3 is not", strings.Repeat("\n", 20000): "more than 16384 lines",
	} {
		_, err := parseAnyEncoding([]byte(text))
		require.ErrorContains(t, err, want)
	}
}

func nic(n int, lines ...string) (text string) {
	for _, l := range append(lines, `present = "TRUE"`) {
		text += fmt.Sprintf("ethernet%d.%s\n", n, l)
	}
	return text
}

func TestIsolatedNetworksNeedAMapping(t *testing.T) {
	plan := func(nics string, mappings ...string) (*vmimport.Plan, error) {
		_, s := convert(t, base+nics)
		networks := vmimport.NetworkMap{Known: []string{"lan"}, Given: vmimport.ParseNetworks(mappings)}
		return vmimport.Make(s, vmimport.Options{Name: "lab", Pool: "main", Networks: networks})
	}
	for _, lines := range [][]string{
		{"connectionType = hostOnly"}, {"connectionType = pvn"}, {"connectionType = custom", "vnet = /dev/vmnet1"},
		{"connectionType = custom", "vnet = VMnet5"}, {"connectionType = hostonly", "networkName = lan"},
	} {
		_, err := plan(nic(0, lines...))
		require.ErrorContains(t, err, "is isolated", lines)
		p, err := plan(nic(0, lines...), "lan")
		require.NoError(t, err)
		require.Contains(t, fmt.Sprint(p.Notes), "was in the isolated network")
	}
	p, err := plan(nic(0, "connectionType = custom", "vnet = VMnet0"))
	require.NoError(t, err)
	require.NotContains(t, fmt.Sprint(p.Notes), "isolated")

	segments := nic(0, "connectionType = pvn", `pvnID = "52 1A-11"`) + nic(1, "connectionType = pvn", `pvnID = "52 22-22"`)
	p, err = plan(segments, "pvn-521a11=lan:10", "pvn=lan:20")
	require.NoError(t, err)
	require.Regexp(t, `(?s)vlan: 10.*vlan: 20`, string(p.Definition))
}

func TestNestingIsKept(t *testing.T) {
	for line, had := range map[string]bool{"vhv.enable = TRUE": true, "windows.vbs.enabled = TRUE": true, "vhv.enable = FALSE": false} {
		_, s := convert(t, base+drive("sata0:0", "a.vmdk", "disk")+line)
		for _, nests := range []bool{true, false} {
			p, err := vmimport.Make(s, vmimport.Options{Name: "a", Pool: "main", Nests: nests})
			require.NoError(t, err)
			require.Equal(t, had && nests, strings.Contains(string(p.Definition), "nested: true"), line)
			require.Equal(t, had && !nests, strings.Contains(strings.Join(p.Notes, " "), "does not offer"), line)
		}
	}
}

func TestLostSettingsAreNoted(t *testing.T) {
	disk := base + drive("sata0:0", "a.vmdk", "disk")
	for lines, want := range map[string]string{
		"sata0:0.mode = independent-nonpersistent": "sata0:0 was non-persistent", "sata0:0.mode = independent-persistent": "independent of snapshots",
		"managedVM.autoAddVTPM = software": "new TPM", "guestinfo.userdata = abc": "guestinfo", "SMBIOS.reflectHost = TRUE": "SMBIOS",
		nic(1, "networkName = DMZ"): "VLAN", nic(0, "opaqueNetwork.id = 1"): "NSX", nic(0, "connectionType = nat"): "NAT",
	} {
		vm, _ := convert(t, disk+lines)
		require.Len(t, vm.Notes, 1, lines)
		require.Contains(t, vm.Notes[0], want)
	}
	vm, _ := convert(t, disk+"vhv.enable = FALSE\nsata0:0.mode = persistent\nsgx.epcSize = 0\n"+nic(0))
	require.Empty(t, vm.Notes)

	for name, noted := range map[string]bool{"Сервер 1С": true, strings.Repeat("a", 50): true, "Büro Straße (1)": false} {
		_, s := convert(t, disk+`displayName = "`+name+`"`)
		p, err := vmimport.Make(s, vmimport.Options{Pool: "main"})
		require.NoError(t, err)
		require.Equal(t, noted, strings.Contains(fmt.Sprint(p.Notes), "give a NAME"), name)
	}
}

func TestCodePagesOfWorkstation(t *testing.T) {
	for encoding, c := range map[string][2]string{
		"windows-949-2000": {"\xc0\xa5", "웹"}, "windows-936-2000": {"\xd6\xd0", "中"}, "windows-950-2000": {"\xa4\xa4", "中"},
		"ibm-943_P15A-2003": {"\x92\x86", "中"}, "windows-874-2000": {"\xa1", "ก"}, "ibm-5347_P100-1998": {"\xc6", "Ж"},
	} {
		vm, _ := convert(t, fmt.Sprintf(".encoding = %q\n%sdisplayName = \"%s\"\n", encoding, base, c[0]))
		require.Equal(t, c[1], vm.Name, encoding)
	}
}

func TestCDWithoutDeviceType(t *testing.T) {
	vm, s := convert(t, base+drive("ide0:0", "a.ISO", "")+drive("ide1:0", "auto detect", ""))
	require.Equal(t, []vmimport.Disk{{Name: "a.ISO"}}, s.CDROMs)
	require.Empty(t, s.Disks)
	require.Empty(t, vm.Obstacles)
}

func TestSockets(t *testing.T) {
	for setting, want := range map[string]int{"": 1, `cpuid.coresPerSocket = "2"`: 2, `cpuid.coresPerSocket = "0"`: 0} {
		_, s := convert(t, "memsize = \"64\"\nnumvcpus = \"4\"\n"+setting+"\n")
		require.Equal(t, want, s.CoresPerSocket, setting)
	}
}
