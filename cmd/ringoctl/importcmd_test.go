package main

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"
	"github.com/stretchr/testify/require"

	"ringo/config/vmimport"
	"ringo/ctl/command/importcmd"
	"ringo/storage/iso9660"
)

const descriptor = `<Envelope>
<References><File id="a" href="a.vmdk"/><File id="b" href="b.vmdk.gz" compression="gzip"/><File id="c" href="c.iso"/></References>
<DiskSection><Disk diskId="a" fileRef="a" capacity="1" capacityAllocationUnits="byte * 2^20"/><Disk diskId="b" fileRef="b"/><Disk diskId="e" capacity="3" capacityAllocationUnits="byte * 2^20"/></DiskSection>
<VirtualSystem id="vm"><Name>Mail (old)</Name><OperatingSystemSection osType="windows9_64Guest"/><VirtualHardwareSection>
<Item><ResourceType>3</ResourceType><VirtualQuantity>2</VirtualQuantity></Item>
<Item><ResourceType>4</ResourceType><VirtualQuantity>15</VirtualQuantity></Item>
<Item><ResourceType>17</ResourceType><HostResource>ovf:/disk/a</HostResource></Item>
<Item><ResourceType>17</ResourceType><HostResource>ovf:/disk/e</HostResource></Item>
<Item><ResourceType>17</ResourceType><HostResource>ovf:/disk/b</HostResource></Item>
<Item><ResourceType>15</ResourceType><HostResource>ovf:/file/c</HostResource></Item>
<Item><ResourceType>10</ResourceType><Connection>VM Network</Connection></Item>
<Config key="firmware" value="efi"/><Config key="bootOptions.efiSecureBootEnabled" value="true"/>
</VirtualHardwareSection></VirtualSystem></Envelope>`

func TestImport(t *testing.T) {
	dir, run := imageTools(t)
	s := nodeWithFirmware(t)
	disk, iso := rawDisk(t, dir), iso9660.Make("label", []iso9660.File{{Name: "a", Data: []byte("a")}})
	in := func(name string) string { return filepath.Join(dir, name) }
	write := func(name string, data []byte) { require.NoError(t, os.WriteFile(in(name), data, 0o600)) }
	run("qemu-img convert -O vmdk -o subformat=streamOptimized raw a.vmdk")
	run("qemu-img convert -O vmdk raw b.vmdk")
	run("gzip b.vmdk")
	write("c.iso", iso)
	write("m.ovf", []byte(descriptor))
	var manifest []byte
	for _, name := range []string{"m.ovf", "a.vmdk", "b.vmdk.gz", "c.iso"} {
		manifest = fmt.Appendf(manifest, "SHA256(%s)= %x\n", name, sha256.Sum256(read(t, in(name))))
	}
	write("m.mf", manifest)
	run("tar -cf m.ova m.ovf m.mf a.vmdk b.vmdk.gz c.iso")

	refuses := func(want int, says string, args ...string) {
		t.Helper()
		code, _, errOut := call(append([]string{"vm", "import"}, args...)...)
		require.Equal(t, want, code, errOut)
		require.Regexp(t, says, errOut)
		require.NotContains(t, ok(t, "volume", "list"), "main/")
		require.NotContains(t, ok(t, "vm", "list"), "Mail")
	}
	refuses(exitConflict, "there is a VM demo already", in("m.ova"), "demo")
	refuses(exitFailed, "wan", in("m.ova"), "--network", "wan")
	require.NoError(t, os.Truncate(in("b.vmdk.gz"), 500))
	refuses(exitFailed, `"b.vmdk.gz": the checksum differs`, in("m.ovf"))
	require.NotContains(t, ok(t, "task", "list"), "upload", "all that was known before a transfer")
	require.NoError(t, os.Remove(in("m.mf")))
	refuses(exitFailed, "(?s)no manifest.*ends within its gzip stream", in("m.ovf"))
	write("a.vmdk", []byte("a VMDK whose header is destroyed"))
	refuses(exitFailed, `"a.vmdk": .*has 32 bytes.* 1048576`, in("m.ovf"))

	require.YAMLEq(t, `{name: Mail-old, autostart: false, machine: ringo-4, os: windows, firmware: uefi, secure-boot: true, vcpus: 2, memory: 16M,
  disks: [{volume: main/Mail-old-disk0, bus: sata}, {volume: main/Mail-old-disk1, bus: sata}, {volume: main/Mail-old-disk2, bus: sata}],
  cdroms: [{volume: main/Mail-old-cdrom0}], nics: [{network: lan, model: e1000e}]}`, ok(t, "vm", "import", in("m.ova"), "--dry-run"))
	require.NotContains(t, ok(t, "volume", "list"), "main/")

	require.Contains(t, ok(t, "vm", "import", in("m.ova"), "mail"), "mail: imported")
	require.Regexp(t, `(?m)^mail +stopped +2 +16M`, ok(t, "vm", "list"))
	for name, want := range map[string][]byte{"disk0": disk, "disk1": make([]byte, 3<<20), "disk2": disk, "cdrom0": iso} {
		requireVolume(t, s, "main/mail-"+name, want)
	}
	ok(t, "vm", "delete", "mail")
	require.Equal(t, exitConflict, first(call("vm", "import", in("m.ova"), "mail")))
	requireVolume(t, s, "main/mail-disk0", disk)
}

func TestImportRecognisesAKeyThatTheNodeLacks(t *testing.T) {
	s, cmd := nodeWithFirmware(t), &cobra.Command{}
	cmd.SetContext(t.Context())
	p := importcmd.CheckedPlan{Plan: &vmimport.Plan{Name: "x", Definition: []byte("{name: x, memory: 16M, firmware: uefi, nics: [{network: lan, later: true}]}")}}
	err := p.Check(cmd, s.As("ann"), nil)
	require.True(t, importcmd.LacksKey(err, "later"), err)
	require.False(t, importcmd.LacksKey(err, "network"))
}
