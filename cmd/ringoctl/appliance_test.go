package main

import (
	"compress/gzip"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/config/vmimport"
	"ringo/ctl/localfile"
	"ringo/frontend/server/servertest"
	"ringo/node"
)

// installWithFirmware makes an installation whose nodes take VMs with firmware, and cannot start them.
func installWithFirmware(t *testing.T) *servertest.Installation {
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) {
		h.HV.Firmware = func(string) (io.Reader, error) { return nil, errors.New("no VM is started") }
	}
	return i
}

func nodeWithFirmware(t *testing.T) *servertest.Site {
	return at(t, installWithFirmware(t).Add(servertest.Name), "ann")
}

// filesIn writes files to a new folder, and returns a function for their paths.
func filesIn(t *testing.T, files map[string]string) func(name string) string {
	dir := t.TempDir()
	in := func(name string) string { return filepath.Join(dir, name) }
	for name, content := range files {
		require.NoError(t, os.MkdirAll(filepath.Dir(in(name)), 0o700))
		require.NoError(t, os.WriteFile(in(name), []byte(content), 0o600))
	}
	return in
}

func flatDescriptor(encoding, extent string) string {
	return fmt.Sprintf("# Disk DescriptorFile\r\nversion=1\r\nencoding=%q\r\ncreateType=\"vmfs\"\r\nRW 8 VMFS \"%s\"\r\n", encoding, extent)
}

func TestImportReportsWhatItChanges(t *testing.T) {
	s := nodeWithFirmware(t)
	const name = "a-rather-long-name-of-an-appliance-10.4.2-x"
	system, spare := strings.Repeat("s", 4096), strings.Repeat("d", 4096)
	appliance := func(memory, more string) string {
		return filesIn(t, map[string]string{"flat": system, "s.vmdk": flatDescriptor("UTF-8", "flat"), "spare": spare, "m.ovf": `<Envelope>
<References><File id="a" href="spare"/><File id="b" href="s.vmdk" size="92000000000"/><File id="n" href="m.nvram"/></References>
<DiskSection><Disk diskId="a" fileRef="a"/><Disk diskId="b" fileRef="b" capacity="8192"/></DiskSection>
<VirtualSystem><Name>` + name + `86-64</Name><AnnotationSection><Annotation>Owner: a &amp; b
second line</Annotation></AnnotationSection><VirtualHardwareSection>
<Item><ResourceType>4</ResourceType><VirtualQuantity>` + memory + `</VirtualQuantity></Item>
<Item><ResourceType>19</ResourceType><HostResource>ovf:disk/b</HostResource></Item>` + more + `</VirtualHardwareSection></VirtualSystem></Envelope>`})("m.ovf")
	}
	const nic = "<Item><ResourceType>10</ResourceType></Item>"
	refusedWith(t, exitFailed, "10 NICs, and a VM at most 8; leave those of a network out with --network THEIRS=none", "vm", "import", appliance("16", strings.Repeat(nic, 10)))
	_, _, errOut := call("vm", "import", appliance("16", nic), "--network", "wan")
	require.Contains(t, errOut, `no network "wan"`)
	require.NotContains(t, errOut, "ringo.yaml:")

	out := succeeds(t, "vm", "import", appliance("1000000", ""), "big")
	require.Contains(t, out, "big cannot start like this:\nmemory:")
	require.NotContains(t, out, "start it with")
	require.Contains(t, ok(t, "vm", "import", appliance("16", ""), "web", "--dry-run"), "# main/web-disk0: \"s.vmdk\"\n# main/web-disk1: \"spare\"\n")

	out = succeeds(t, "vm", "import", appliance("16", nic))
	stem := "main/" + name[:vmimport.MaxVolumeStem]
	for _, want := range []string{
		name + ": imported; start it", "does not start with the node", "grows to the 8K", `left out: ["m.nvram"]`,
		`"spare" is not connected to the VM; it becomes the volume ` + stem + "-disk1",
	} {
		require.Contains(t, out, want)
	}
	requireVolume(t, s, stem+"-disk0", append([]byte(system), make([]byte, 4096)...))
	requireVolume(t, s, stem+"-disk1", []byte(spare))
	ok(t, "backup", "create", t.TempDir(), name)

	second := name + "-2"
	require.NotContains(t, succeeds(t, "vm", "import", appliance("16", ""), second), "backed up")
	requireVolume(t, s, "main/"+second+"-disk1", []byte(spare))
	ok(t, "backup", "create", t.TempDir(), second)

	ok(t, "vm", "set", name, "nics[0].vlan=5")
	require.Regexp(t, `(?s)autostart +no.*e1000e, VLAN 5;`, ok(t, "vm", "show", name))
	ova := filepath.Join(t.TempDir(), "m.ova")
	require.Contains(t, succeeds(t, "vm", "export", name, ova), "not in the export: nics[0].mac, nics[0].vlan\n")
	ok(t, "vm", "import", ova, "again")
	require.Regexp(t, `notes +Owner: a & b\nnotes +second line\n`, ok(t, "vm", "show", "again"))
}

// The size of a compressed disk is known only once it is uploaded.
func TestImportSaysThatACompressedDiskGrows(t *testing.T) {
	nodeWithFirmware(t)
	var packed strings.Builder
	w := gzip.NewWriter(&packed)
	_, err := w.Write([]byte(strings.Repeat("s", 4096)))
	require.NoError(t, errors.Join(err, w.Close()))
	in := filesIn(t, map[string]string{"a.gz": packed.String(), "m.ovf": `<Envelope><References><File id="a" href="a.gz"/></References>
<DiskSection><Disk diskId="a" fileRef="a" capacity="8192"/></DiskSection><VirtualSystem><VirtualHardwareSection>
<Item><ResourceType>4</ResourceType><VirtualQuantity>16</VirtualQuantity></Item>
<Item><ResourceType>17</ResourceType><HostResource>ovf:/disk/a</HostResource></Item></VirtualHardwareSection></VirtualSystem></Envelope>`})
	require.Contains(t, succeeds(t, "vm", "import", in("m.ovf"), "web"), `"a.gz" has a disk of 4K; main/web-disk0 grows to the 8K`)
}

func TestUploadOfDescriptorsInOtherEncodings(t *testing.T) {
	s := nodeWithFirmware(t)
	data, plain := strings.Repeat("x", 4096), flatDescriptor("UTF-8", "flat")
	descriptors := map[string]string{
		"windows":   flatDescriptor("windows-1252", "B\xfcro"),
		"shift-jis": flatDescriptor("Shift_JIS", "\x95\\"),
		"bom":       "\ufeff" + plain,
		"utf-16":    "\xff\xfe" + strings.Join(strings.Split(plain, ""), "\x00") + "\x00",
		"bare":      strings.TrimPrefix(plain, "# Disk DescriptorFile\r\n"),
	}
	for name, text := range descriptors {
		in := filesIn(t, map[string]string{"Büro": data, "表": data, "flat": data, name + ".vmdk": text})
		ok(t, "volume", "upload", in(name+".vmdk"))
		requireVolume(t, s, "main/"+name, []byte(data))
	}
	in := filesIn(t, map[string]string{"Büro": data, "a.vmdk": flatDescriptor("UTF-8", "B\xfcro"), "empty.iso": "", "ctk": "\xa2\x72\x19\xf6\x01\x00\x00\x00", "dump": "VMA\x00\x00\x00\x00\x01 "})
	for file, want := range map[string]string{"a.vmdk": "convert it to UTF-8", "empty.iso": "empty.iso: the file is empty", "ctk": "change tracking", "dump": "vma extract"} {
		refusedWith(t, exitFailed, want, "volume", "upload", in(file))
	}
}

func TestUploadOfAParentWarns(t *testing.T) {
	const checkpoint = "win_0E1F2A3B-0000-4000-8000-123456789ABC.avhdx"
	vdi := func(id, parent byte) string {
		h := make([]byte, 512)
		copy(h[64:], "\x7f\x10\xda\xbe")
		h[392], h[424] = id, parent
		return string(h)
	}
	qcow2 := binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64([]byte("QFI\xfb\x00\x00\x00\x03"), 20), 8)
	in := filesIn(t, map[string]string{
		"db.vmdk": flatDescriptor("UTF-8", "db-flat.vmdk"), "db-flat.vmdk": strings.Repeat("x", 4096),
		"db-000001.vmdk": flatDescriptor("UTF-8", "delta") + `parentFileNameHint="/vmfs/volumes/a/db.vmdk"`,
		"ws-000001.vmdk": "KDMV\x00\x00\nparentFileNameHint=\"C:\\VMs\\ws.vmdk\"\n",
		"box.vdi":        vdi(1, 0), "other.vdi": vdi(3, 0), "Snapshots/{2}.vdi": vdi(2, 1),
		checkpoint: "", "top.qcow2": string(qcow2) + "base.img",
	})
	for parent, want := range map[string]string{
		"db.vmdk": "db-000001.vmdk", "db-flat.vmdk": "db-000001.vmdk", "ws.vmdk": "ws-000001.vmdk", "box.vdi": "{2}.vdi",
		"win.vhdx": checkpoint, "base.img": "top.qcow2", "other.vdi": "", "b.vmdk": "",
	} {
		require.Equal(t, want, strings.Join(localfile.OverlaysOf(in(parent)), " "), parent)
	}
	nodeWithFirmware(t)
	const warning = "db.vmdk is the parent of db-000001.vmdk"
	require.Contains(t, succeeds(t, "volume", "upload", in("db.vmdk")), warning)
	require.Contains(t, succeeds(t, "vm", "create", "db", "--image", in("db.vmdk"), "--memory", "16M", "--dry-run"), warning)
}

func TestNamesOfAnyText(t *testing.T) {
	for text, want := range map[string]string{
		"Büro Süd": "Buro-Sud", "Bu\u0308ro": "Buro", "Straße - Łódź": "Strasse-Lodz", "Test Linux 1.0 (x64)": "Test-Linux-1.0-x64",
		"a--b_c": "a--b_c", "邮件": "", "nineteen-characters more": "nineteen-characters",
	} {
		require.Equal(t, want, vmimport.NameFrom(text, 20))
	}
}
