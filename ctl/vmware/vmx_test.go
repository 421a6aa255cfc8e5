package vmware

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/config/vmimport"
)

const base = "memSize = \"64\"\r\nuuid.bios = \"42 1f 24 5c 7f a8 60 fa-6a f6 a4 63 51 ce d0 eb\"\r\n"

func convert(t *testing.T, text string, skip ...string) (*VM, *vmimport.System) {
	vm, err := ParseVMX([]byte(text))
	require.NoError(t, err)
	return vm, vm.Convert(func(d Drive) (vmimport.Disk, error) {
		if strings.HasPrefix(d.Path, "missing") {
			return vmimport.Disk{}, errors.New("no such file")
		}
		return vmimport.Disk{}, nil
	}, skip)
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
		Name: "Büro 100%", Annotation: "say \"hi\"\na|b # c|22", UUID: "5c241f42-a87f-fa60-6af6-a46351ced0eb", VCPUs: 4, Memory: 64 << 20,
		OS: bundle.OSWindows, Firmware: bundle.FirmwareUEFI, SecureBoot: true, CDFirst: true,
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
		drive("scsi0:5", "a.vmdk", "rawDisk"):                                     "as --skip-disk says",
		drive("ide0:0", "missing", "cdrom-image"):                                 `the CD ide0:0, "missing", is left out`,
		drive("ide0:0", "a.iso", "cdrom-image") + "ide0:0.startConnected = FALSE": `"a.iso", is left out: it is not connected`,

		disk:                                        "moves from SCSI to SATA",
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
		_, err := ParseVMX([]byte(text))
		require.ErrorContains(t, err, want)
	}
}
