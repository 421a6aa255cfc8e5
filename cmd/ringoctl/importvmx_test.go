package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestImportOfAVMXFolder(t *testing.T) {
	dir, run := imageTools(t)
	s := nodeWithFirmware(t)
	t.Setenv("XDG_CACHE_HOME", t.TempDir())
	disk := rawDisk(t, dir)
	write := func(name, text string) {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	run("qemu-img convert -O vmdk -o subformat=twoGbMaxExtentSparse raw Split.vmdk")
	run("qemu-img create -f vmdk -b Split.vmdk -F vmdk Split-000001.vmdk")
	// A guest may have written anything to the start of its disk.
	first, second := "QFI\xfb"+strings.Repeat("a", 4092), strings.Repeat("b", 4096)
	write("two-f001.vmdk", first)
	write("two-f002.vmdk", second)
	write("two.vmdk", flatDescriptor("UTF-8", "two-f001.vmdk")+"RW 8 FLAT \"two-f002.vmdk\" 0\n#DDB\n")
	vmx := func(boot, more string) {
		write("Old VM.VMX", `memsize = "16"
uuid.bios = "42 1f 24 5c 7f a8 60 fa-6a f6 a4 63 51 ce d0 eb"
ethernet0.present = "TRUE"
ethernet0.generatedAddress = "00:0C:29:00:00:02"
scsi0:0.present = "TRUE"
scsi0:0.fileName = "`+boot+`"
scsi0:1.present = "TRUE"
scsi0:1.fileName = "D:\VMs\two.vmdk"
`+more)
	}
	refuses := func(says string) {
		t.Helper()
		require.Regexp(t, says, errorOf(t, exitFailed, "vm", "import", dir))
		require.NotContains(t, ok(t, "volume", "list"), "main/")
	}
	vmx("Split-000001.vmdk", "")
	refuses(`obstacle: the disk scsi0:0, "Split-000001.vmdk": .*differencing`)
	vmx("two.vmdk", "")
	refuses(`obstacle: the disk scsi0:1, "D:/VMs/two.vmdk": it lies outside`)
	vmx("split.VMDK", "")
	write("Old VM.vmx.lck", "")
	refuses("obstacle: .* is in use")
	require.NoError(t, os.Remove(filepath.Join(dir, "Old VM.vmx.lck")))
	write("two-f002.vmdk", second[:512])
	refuses(`obstacle: the disk scsi0:1.*two-f002.vmdk`)
	write("two-f002.vmdk", second)

	require.NotRegexp(t, "uuid:|mac:", ok(t, "vm", "import", dir, "--dry-run", "--new-identity"))
	out := succeeds(t, "vm", "import", dir)
	require.Contains(t, out, `"Split-000001.vmdk" is left out`)
	require.Contains(t, out, "Old-VM: imported")
	requireVolume(t, s, "main/Old-VM-disk0", disk)
	requireVolume(t, s, "main/Old-VM-disk1", []byte(first+second))
	vm, err := s.As("ann").VMs().Get(t.Context(), "Old-VM")
	require.NoError(t, err)
	require.Equal(t, "421f245c-7fa8-60fa-6af6-a46351ced0eb 00:0c:29:00:00:02", vm.Definition.UUID+" "+vm.Definition.NICs[0].MAC)
}

func TestImportGivesPropertiesToTheGuest(t *testing.T) {
	s := nodeWithFirmware(t)
	in := filesIn(t, map[string]string{"secrets": "# a comment\r\nroot=pass=word\r\n", "m.ovf": `<Envelope><VirtualSystem id="gw">
<ProductSection class="vami" instance="gw"><Property key="ip0" userConfigurable="true" qualifiers="MinLen(7)"/>
<Property key="mode" userConfigurable="true" qualifiers="ValueMap{&quot;a b&quot;, &quot;c&quot;}" value="a b"/></ProductSection>
<ProductSection><Property key="root" userConfigurable="true" password="true" required="true"/></ProductSection>
<VirtualHardwareSection transport="com.vmware.guestInfo"><Item><ResourceType>4</ResourceType><VirtualQuantity>16</VirtualQuantity></Item>
</VirtualHardwareSection></VirtualSystem></Envelope>`})
	for want, flags := range map[string][]string{
		`need a value: ["vami.ip0.gw" "root"]`: nil,
		`no property "ip0"`:                    {"--property", "ip0=10.0.0.1"},
		`must be one of ["a b" "c"]`:           {"--property", "vami.ip0.gw=10.0.0.1", "--property", "root=x", "--property", "vami.mode.gw=a"},
	} {
		refused(t, want, append([]string{"vm", "import", in("m.ovf")}, flags...)...)
	}
	out := succeeds(t, "vm", "import", in("m.ovf"), "--property", "vami.ip0.gw=10.0.0.1", "--property-file", in("secrets"))
	require.Contains(t, out, "may not look there")
	require.Contains(t, ok(t, "vm", "show", "gw"), "main/gw-ovfenv")
	require.NotContains(t, out+ok(t, "audit")+ok(t, "task", "list")+ok(t, "vm", "show", "gw"), "pass=word")
	var cd strings.Builder
	require.NoError(t, s.As("ann").Download(t.Context(), "main/gw-ovfenv", &cd, nil))
	require.Regexp(t, `"vami.ip0.gw" oe:value="10.0.0.1"/>\n.*"vami.mode.gw" oe:value="a b"/>\n.*"root" oe:value="pass=word"`, cd.String())
}
