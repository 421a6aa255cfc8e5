package ovf

import (
	"crypto/sha256"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/storage/diskimage"
)

// parts holds the variable parts of a descriptor that has the files a and b, their disks da and db, and memory.
type parts struct{ a, b, top, system, hardware string }

func (p parts) folder() folder {
	return folder{"a": "a", "b": "b", "c.iso": "c", "a.ovf": `<Envelope>
<References><File id="fa" href="a"/><File id="fb" href="b"/><File id="fc" href="c.iso"/></References>
<DiskSection><Disk diskId="da" fileRef="fa" ` + p.a + `/><Disk diskId="db" fileRef="fb" ` + p.b + `/></DiskSection>` + p.top + `
<VirtualSystem id="vm">` + p.system + `<VirtualHardwareSection>` + device(typeMemory, "InstanceID=2 VirtualQuantity=256") + p.hardware + `
</VirtualHardwareSection></VirtualSystem></Envelope>`}
}

func (p parts) read(t *testing.T) *Appliance {
	t.Helper()
	a, err := read("a.ovf", p.folder().open)
	require.NoError(t, err)
	return a
}

// device makes an item of fields such as "Parent=3 Address=0".
func device(kind int, fields string) string {
	text := fmt.Sprintf("<Item><ResourceType>%d</ResourceType>", kind)
	for pair := range strings.FieldsSeq(fields) {
		key, value, _ := strings.Cut(pair, "=")
		text += fmt.Sprintf("<%s>%s</%[1]s>", key, value)
	}
	return text + "</Item>"
}

func twoDisks(kind int, a, b string) string {
	return device(kind, "HostResource=ovf:/disk/da "+a) + device(kind, "HostResource=ovf:/disk/db "+b)
}

func vmware(key, value string) string {
	return fmt.Sprintf("<ExtraConfig key=%q value=%q/>", key, value)
}

func xen(key, value string) string {
	return fmt.Sprintf("<VirtualSystemOtherConfigurationData Name=%q><Value>%s</Value></VirtualSystemOtherConfigurationData>", key, value)
}

func vbox(hardware string) string { return "<Machine><Hardware>" + hardware + "</Hardware></Machine>" }

func fileNames(disks []Disk) (names string) {
	for _, d := range disks {
		names += d.Name
	}
	return names
}

func TestBootDiskComesFirst(t *testing.T) {
	scsi, sata := device(typeSCSI, "InstanceID=3 Address=1")+device(typeSCSI, "InstanceID=4 Address=0"), device(20, "InstanceID=5")
	for name, p := range map[string]parts{
		"controller's address": {hardware: scsi + twoDisks(typeDisk, "Parent=3", "Parent=4")},
		"hddOrder":             {hardware: scsi + twoDisks(typeDisk, "Parent=4", "Parent=4 AddressOnParent=1") + vmware("bios.hddOrder", "SCSI0:1, scsi0:0")},
		"hddOrder of SATA":     {hardware: scsi + sata + twoDisks(typeDisk, "Parent=4", "Parent=5") + vmware("bios.hddOrder", "sata0:0")},
		"oVirt's flag":         {a: `boot="false"`, b: `boot="true"`, hardware: twoDisks(typeDisk, "", "")},
		"oVirt's order":        {hardware: twoDisks(typeDisk, "BootOrder=0", "BootOrder=2")},
		"XenCenter's flag":     {b: `isBootable="true"`, hardware: twoDisks(typeStorageExtent, "AddressOnParent=0", "AddressOnParent=1")},
		"XenCenter's device":   {hardware: twoDisks(typeStorageExtent, "Connection=da,device=10", "Connection=db,device=2")},
		"forms of a reference": {hardware: device(typeDisk, "HostResource=ovf:disk/db") + device(typeDisk, "HostResource=ovf:/file/fa")},
	} {
		a := p.read(t)
		require.Equal(t, "ba", fileNames(a.Disks), name)
		require.Empty(t, a.Detached, name)
		require.Empty(t, a.Notes, name)
	}
	a := parts{hardware: scsi + sata + twoDisks(typeDisk, "Parent=4", "Parent=5")}.read(t)
	require.Contains(t, fmt.Sprint(a.Notes), "check that disk 0 is the boot disk")
}

func TestNoDiskIsDropped(t *testing.T) {
	first := device(typeDisk, "HostResource=ovf:/disk/da")
	for _, second := range []string{"", device(1, "HostResource=ovf:/disk/db"), device(typeDisk, "HostResource=ovf:/disk/db IsPlugged=false")} {
		a := parts{hardware: first + second}.read(t)
		require.Equal(t, "a b", fileNames(a.Disks)+" "+fileNames(a.Detached), second)
		require.Equal(t, []string{"c.iso"}, a.UnusedFiles())
	}

	f := parts{hardware: first}.folder()
	delete(f, "b")
	f["other.ovf"], f["._a"] = "", ""
	a, err := read("x", folder{"x": f.archive(t)}.open)
	require.NoError(t, err)
	require.Contains(t, fmt.Sprint(a.Notes), `the disk "db", which is not connected to the VM, is left out`)
	require.ElementsMatch(t, []string{"b", "c.iso", "other.ovf"}, a.UnusedFiles())

	nested := "<VirtualSystemCollection><VirtualSystemCollection><VirtualSystem/></VirtualSystemCollection></VirtualSystemCollection>"
	_, err = read("a.ovf", parts{top: nested}.folder().open)
	require.ErrorContains(t, err, "describes 2 VMs")
}

func TestFirmwareOfEachVendor(t *testing.T) {
	for p, want := range map[parts]string{
		{system: "<BiosType>0</BiosType>"}:                                                       "bios false",
		{system: "<BiosType>1</BiosType>"}:                                                       "bios false",
		{system: "<BiosType>2</BiosType>"}:                                                       "uefi false",
		{system: "<BiosType>3</BiosType>"}:                                                       "uefi true",
		{hardware: xen("HVM_boot_params", "order=cd;firmware=bios")}:                             "bios false",
		{hardware: xen("HVM_boot_params", "firmware=uefi") + xen("platform", "nx=true")}:         "uefi false",
		{hardware: xen("HVM_boot_params", "firmware=uefi") + xen("platform", "secureboot=true")}: "uefi true",
		{system: vbox(`<Firmware type="EFI64"/>`)}:                                               "uefi false",
	} {
		a := p.read(t)
		require.Equal(t, want, fmt.Sprint(a.Firmware, " ", a.SecureBoot), p)
	}
}

func TestOVirtDevices(t *testing.T) {
	p := parts{a: `disk-interface="VirtIO_SCSI"`, b: `disk-interface="VirtIO"`, system: "<Description>shop</Description><Comment>old</Comment>",
		hardware: twoDisks(typeDisk, "", "") + device(typeNIC, "Connection=lan ResourceSubType=3") + device(typeCPU, "num_of_sockets=2 cpu_per_socket=3")}
	a := p.read(t)
	require.Equal(t, []any{bundle.BusVirtio, bundle.BusVirtio, []NIC{{Network: "lan", Model: bundle.ModelVirtio}}, 6, "shop\nold"}, []any{a.Disks[0].Bus, a.Disks[1].Bus, a.NICs, a.VCPUs, a.Annotation})
	require.Equal(t, 3, a.CoresPerSocket)
	p.system = `<OperatingSystemSection id="122"/>`
	a = p.read(t)
	require.Equal(t, []any{bundle.BusSATA, bundle.BusVirtio}, []any{a.Disks[0].Bus, a.Disks[1].Bus})
}

func TestBootFromCD(t *testing.T) {
	for p, want := range map[parts]bool{
		{}: false,
		{system: `<BootOrderSection type="cdrom"/><BootOrderSection type="disk"/>`}:                              true,
		{system: vbox(`<Boot><Order position="2" device="DVD"/><Order position="1" device="HardDisk"/></Boot>`)}: false,
		{system: vbox(`<Boot><Order position="1" device="Floppy"/><Order position="2" device="DVD"/></Boot>`)}:   true,
		{hardware: xen("HVM_boot_params", "order=dc")}:                                                           true,
		{hardware: vmware("bios.bootOrder", "hdd,cdrom")}:                                                        false,
	} {
		require.False(t, p.read(t).CDFirst, "no CD has an image")
		p.hardware += device(typeCD, "HostResource=ovf:/file/fc")
		require.Equal(t, want, p.read(t).CDFirst, p)
	}
}

func TestLossesAreNamed(t *testing.T) {
	for p, want := range map[parts]string{
		{hardware: device(1, "ResourceSubType=vmware.vtpm")}:                                                         "BitLocker",
		{hardware: device(0, "Type=tpm")}:                                                                            "BitLocker",
		{hardware: xen("platform", "vtpm=true")}:                                                                     "BitLocker",
		{system: vbox(`<TrustedPlatformModule type="v2_0"/>`)}:                                                       "BitLocker",
		{hardware: device(typeNIC, "AutomaticAllocation=false")}:                                                     "was disconnected",
		{hardware: device(typeNIC, "Linked=false")}:                                                                  "was disconnected",
		{hardware: device(typeNIC, "Address=00:50:56:00:00:01")}:                                                     "new MAC addresses",
		{hardware: device(typeSerialPort, "ElementName=serial0")}:                                                    `["serial0"]`,
		{hardware: xen("PV_bootloader", "pygrub")}:                                                                   "paravirtualized",
		{hardware: vmware("bios.bootOrder", "ethernet0,hdd")}:                                                        "from the network",
		{system: "<BiosType>7</BiosType>"}:                                                                           `firmware "7" is not known`,
		{system: `<OperatingSystemSection osType="arm-ubuntu-64"/>`}:                                                 "Arm",
		{system: "<VirtualHardwareSection>" + device(typeMemory, "VirtualQuantity=8") + "</VirtualHardwareSection>"}: "first of 2",
		{a: `capacity="1.5"`}:                                                                                        "capacity cannot be read",
		{}:                                                                                                           "has no disk",
	} {
		require.Contains(t, fmt.Sprint(p.read(t).Notes), want)
	}
}

func TestDisconnectedNIC(t *testing.T) {
	a := parts{hardware: device(typeNIC, "AutomaticAllocation=true") + device(typeNIC, "AutomaticAllocation=false")}.read(t)
	require.Equal(t, []bool{false, true}, []bool{a.NICs[0].Disconnected, a.NICs[1].Disconnected})
}

func TestQuantities(t *testing.T) {
	a := parts{
		a:   `capacity="${size}" capacityAllocationUnits="GiB"`,
		b:   `capacity="${app.log.1}" capacityAllocationUnits="byte * 1024"`,
		top: `<DeploymentOptionSection><Configuration id="s"/><Configuration id="l" default="true"/></DeploymentOptionSection>`,
		system: `<ProductSection><Property key="size" value="2"><Value configuration="l" value="3"/><Value configuration="s" value="1"/></Property></ProductSection>
<ProductSection class="app" instance="1"><Property key="log" value="4"/></ProductSection>`,
		hardware: twoDisks(typeDisk, "", "") + `<Item configuration="l"><InstanceID>2</InstanceID><ResourceType>4</ResourceType><VirtualQuantity>512</VirtualQuantity></Item>`,
	}.read(t)
	require.Equal(t, []uint64{3 << 30, 4 << 10, 512 << 20}, []uint64{a.Disks[0].Capacity, a.Disks[1].Capacity, a.Memory})
	for units, want := range map[string]uint64{"byte": 1, "KB": 1 << 10, "MegaBytes": 1 << 20, "TeraBytes": 1 << 40, "byte*10^6": 1e6, "bit": 0, "hertz * 10^6": 0} {
		require.Equal(t, want, parseUnits(units), units)
	}
}

func TestFileShorterThanDeclared(t *testing.T) {
	read := func(content, disk string, manifest bool) error {
		f := parts{a: disk, hardware: twoDisks(typeDisk, "", "")}.folder()
		f["a"], f["a.ovf"] = content, strings.Replace(f["a.ovf"], `href="a"`, `href="a" size="9000"`, 1)
		if manifest {
			f["a.mf"] = fmt.Sprintf("SHA256(a)= %x", sha256.Sum256([]byte(content)))
		}
		a, err := read("a.ovf", f.open)
		if err == nil {
			require.Contains(t, fmt.Sprint(a.Notes), "the descriptor says 9000")
		}
		return err
	}
	require.ErrorIs(t, read("raw", "", false), diskimage.ErrIncomplete)
	require.ErrorIs(t, read("raw", `capacity="4"`, false), diskimage.ErrIncomplete)
	require.ErrorIs(t, read("raw", `capacity="2"`, false), diskimage.ErrIncomplete, "a capacity that is wrong shows nothing")
	require.NoError(t, read("raw", `capacity="3"`, false))
	require.NoError(t, read("raw", "", true))
	require.NoError(t, read("KDMV, whose tables tell", "", false))
}

func TestEditedDescriptor(t *testing.T) {
	f := parts{}.folder()
	f["a.mf"] = fmt.Sprintf("SHA256(a.ovf)= 00\nSHA256(a)= %x", sha256.Sum256([]byte("a")))
	for _, want := range []string{`if you have edited the descriptor, correct or remove its line in "a.mf"`, "copy the appliance again"} {
		a, err := read("a.ovf", f.open)
		require.NoError(t, err)
		require.ErrorContains(t, a.Verify(t.Context(), func(uint64, uint64) {}), want)
		f["a"] = "damaged"
	}
}

func TestDescriptorEncodings(t *testing.T) {
	f := parts{system: "<Name>B\xfcro</Name>"}.folder()
	latin1 := f["a.ovf"]
	wide := strings.Join(strings.Split(`<?xml version="1.0" encoding="UTF-16"?>`+latin1, ""), "\x00")
	for _, text := range []string{
		`<?xml version="1.0" encoding="ISO-8859-1"?>` + "\r\n" + latin1,
		`<?xml version="1.0" encoding="utf-16"?>` + strings.ReplaceAll(latin1, "\xfc", "ü"),
		"\xff\xfe" + wide + "\x00", "\xfe\xff\x00" + wide, wide + "\x00",
	} {
		f["a.ovf"] = text
		a, err := read("a.ovf", f.open)
		require.NoError(t, err)
		require.Equal(t, "Büro", a.Name)
	}
	f["a.ovf"] = latin1
	_, err := read("a.ovf", f.open)
	require.ErrorContains(t, err, "convert it to UTF-8")
}

func TestTPM(t *testing.T) {
	require.True(t, parts{hardware: device(1, "ResourceSubType=vmware.vtpm")}.read(t).TPM)
	require.False(t, parts{system: vbox(`<TrustedPlatformModule type="None"/>`)}.read(t).TPM)
}

func TestIsolatedNetworks(t *testing.T) {
	internal := func(name string) string {
		return `<Adapter enabled="true"><InternalNetwork name="` + name + `"/></Adapter>`
	}
	p := parts{system: vbox("<Network>" + internal("a") + internal("b") + "</Network>")}
	for _, network := range []string{"Internal", "Internal", "hostonly", "Bridged"} {
		p.hardware += device(typeNIC, "Connection="+network)
	}
	var got []string
	for _, n := range p.read(t).NICs {
		got = append(got, fmt.Sprint(n.Network, " ", n.Isolated))
	}
	require.Equal(t, []string{"Internal-a true", "Internal-b true", "hostonly true", "Bridged false"}, got)
}

func TestLostSettingsAreNoted(t *testing.T) {
	mode := `<Config key="backing.diskMode" value="independent_nonpersistent"/></Item>`
	for p, want := range map[parts]string{
		{hardware: vmware("disk.EnableUUID", "TRUE")}:                                                  "by-id",
		{hardware: vmware("managedvm.autoAddVTPM", "software")}:                                        "new TPM",
		{hardware: strings.Replace(device(typeDisk, "HostResource=ovf:/disk/da"), "</Item>", mode, 1)}: "non-persistent",
	} {
		require.Contains(t, fmt.Sprint(p.read(t).Notes), want)
	}
}

func TestNestingIsKept(t *testing.T) {
	for _, p := range []parts{
		{hardware: vmware("nestedHVEnabled", "true")},
		{hardware: vmware("flags.vbsEnabled", "true")},
		{hardware: xen("platform", "nested-virt=true")},
		{system: vbox(`<CPU><NestedHWVirt enabled="true"/></CPU>`)},
	} {
		require.True(t, p.read(t).Nested, p)
	}
	require.False(t, parts{}.read(t).Nested)
}

func TestSocketsOfVMware(t *testing.T) {
	require.Equal(t, 2, parts{hardware: device(typeCPU, "VirtualQuantity=4 CoresPerSocket=2")}.read(t).CoresPerSocket)
	require.Zero(t, parts{hardware: device(typeCPU, "VirtualQuantity=4")}.read(t).CoresPerSocket)
}
