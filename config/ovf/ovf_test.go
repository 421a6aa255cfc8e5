package ovf

import (
	"archive/tar"
	"bytes"
	"crypto/sha1"
	"crypto/sha256"
	"crypto/sha512"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/config/vmimport"
	"ringo/internal/charset"
	"ringo/storage/diskimage"
	"ringo/testkit/alloctest"
)

type (
	System = vmimport.System
	Disk   = vmimport.Disk
	NIC    = vmimport.NIC
)

func read(name string, open Opener) (*Appliance, error) { return Read(name, open, charset.ToUTF8) }

// folder has the content of files by their names.
type folder map[string]string

func (f folder) open(name string) (diskimage.File, error) {
	if content, ok := f[name]; ok {
		return diskimage.FileOf([]byte(content)), nil
	}
	return diskimage.File{}, fmt.Errorf("%s: %w", name, fs.ErrNotExist)
}

// sample has a descriptor of testdata as a.ovf, with pairs of texts replaced.
func sample(t testing.TB, name string, replace ...string) folder {
	text, err := os.ReadFile("testdata/" + name + ".ovf")
	require.NoError(t, err)
	return folder{
		"a.ovf":       strings.NewReplacer(replace...).Replace(string(text)),
		"disk 1.vmdk": "one", "disk2.vmdk.000000000": "sec", "disk2.vmdk.000000001": "nd",
	}
}

func (f folder) archive(t testing.TB) string {
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(f)) {
		require.NoError(t, w.WriteHeader(&tar.Header{Name: "./" + name, Size: int64(len(f[name]))}))
		_, err := io.WriteString(w, f[name])
		require.NoError(t, err)
	}
	require.NoError(t, w.Close())
	return b.String()
}

// summary returns the system, with the content of each disk as its name.
func summary(t *testing.T, f folder, name string) System {
	a, err := read(name, f.open)
	require.NoError(t, err)
	for i, d := range a.Disks {
		content, err := io.ReadAll(d.File.Reader())
		require.NoError(t, err)
		a.Disks[i] = Disk{Bus: d.Bus, Name: string(content), Size: d.Size}
	}
	return a.System
}

func TestVMware(t *testing.T) {
	want := System{
		Name: "mail", VCPUs: 4, Memory: 8 << 30, OS: bundle.OSWindows, Firmware: bundle.FirmwareUEFI, SecureBoot: true, IsFromVMware: true,
		Disks:      []Disk{{Bus: bundle.BusNVMe, Name: "one"}, {Bus: bundle.BusSATA, Name: "secnd"}, {Bus: bundle.BusSATA, Size: 2 << 30}},
		NICs:       []NIC{{Network: "VM Network", Model: bundle.ModelE1000e, Device: vmimport.NICDevice{Model: bundle.ModelVmxnet3}}},
		Properties: []vmimport.Property{{Key: "hostname", Type: "string"}},
	}
	require.Equal(t, want, summary(t, sample(t, "vmware"), "a.ovf"))
	require.Equal(t, want, summary(t, folder{"x": sample(t, "vmware").archive(t)}, "x"))
	want.OS, want.Firmware, want.SecureBoot = bundle.OSLinux, bundle.FirmwareBIOS, false
	require.Equal(t, want, summary(t, sample(t, "vmware", `"efi"`, `"bios"`, "windows2019srv", "darwin20"), "a.ovf"))
}

func TestControllersOfVMware(t *testing.T) {
	for subtype, want := range map[string]vmimport.DiskDevice{
		"VirtualSCSI": {Bus: bundle.BusPVSCSI, Vendor: "VMware", Product: "Virtual disk"},
		"lsilogicsas": {Bus: bundle.BusSATA, Lacks: "LSI Logic SAS"},
		"VirtioSCSI":  {Bus: bundle.BusVirtioSCSI, MayHaveOtherID: true},
	} {
		a, err := read("a.ovf", sample(t, "vmware", "VirtualSCSI", subtype).open)
		require.NoError(t, err)
		got := a.Disks[1].Device
		got.Address = bundle.SCSIID{}
		require.Equal(t, want, got)
	}
}

func TestVirtualBox(t *testing.T) {
	want := System{
		Name: "router", VCPUs: 1, Memory: 512 << 20, OS: bundle.OSLinux, Firmware: bundle.FirmwareUEFI,
		Disks: []Disk{{Bus: bundle.BusVirtio, Name: "one"}},
		NICs: []NIC{
			{Network: "NAT", Model: bundle.ModelE1000e, Device: vmimport.NICDevice{Model: bundle.ModelE1000e, Lacks: "e1000"}},
			{Network: "Bridged", Model: bundle.ModelVirtio},
		},
	}
	require.Equal(t, want, summary(t, sample(t, "virtualbox"), "a.ovf"))
	want.OS, want.Disks[0].Bus = bundle.OSWindows, bundle.BusSATA
	require.Equal(t, want, summary(t, sample(t, "virtualbox", "Debian_64", "Windows11_64"), "a.ovf"))
}

func TestRefusedDescriptors(t *testing.T) {
	for _, c := range [][3]string{
		{"disk%201.vmdk", "../disk 1.vmdk", "not a file of the appliance"},
		{"disk%201.vmdk", "%2e%2e/disk 1.vmdk", "not a file of the appliance"},
		{"disk%201.vmdk", "https://example.org/disk.vmdk", "without a URL"},
		{"disk%201.vmdk", "other.vmdk", "does not exist"},
		{`size="5"`, `size="7"`, "has 5 bytes, and the descriptor says 7"},
		{`chunkSize="3"`, `chunkSize="4"`, "chunk 0"},
		{`fileRef="file2"`, `fileRef="file2" ovf:parentRef="vmdisk1"`, "differencing"},
		{`fileRef="file2"`, `fileRef="file9"`, `no file "file9"`},
		{"/disk/vmdisk1", "/disk/vmdisk9", "not a disk of the appliance"},
		{"2^20", "2^99", "expected a size"},
		{"Quantity>4<", "Quantity>${cpus}<", "expected a number of CPUs"},
		{"ResourceType>4<", "ResourceType>1<", "no item for the memory"},
		{"</VirtualSystem>", "</VirtualSystem><VirtualSystem/>", "describes 2 VMs"},
		{"</Envelope>", "", "unexpected EOF"},
		{"<?xml", "\x1f\x8b", "decompress an OVA first"},
	} {
		_, err := read("a.ovf", sample(t, "vmware", c[0], c[1]).open)
		require.ErrorContains(t, err, c[2])
	}
}

func TestTruncatedArchive(t *testing.T) {
	whole := sample(t, "vmware").archive(t)
	for n := 0; n < len(whole)-3*512+2; n += 64 {
		_, err := read("x", folder{"x": whole[:n]}.open)
		require.Error(t, err, "%d of %d bytes", n, len(whole))
	}
}

func TestManifest(t *testing.T) {
	f := sample(t, "vmware")
	verify := func() ([]string, error) {
		a, err := read("a.ovf", f.open)
		require.NoError(t, err)
		err = a.Verify(t.Context(), func(done, total uint64) { require.LessOrEqual(t, done, total) })
		return a.Notes, err
	}
	f["a.mf"] = fmt.Sprintf("SHA1 (a.ovf) = %X\r\nSHA2-256(disk 1.vmdk)= %x\nSHA512(disk2.vmdk.000000001)= %x\n",
		sha1.Sum([]byte(f["a.ovf"])), sha256.Sum256([]byte("one")), sha512.Sum512([]byte("nd")))
	notes, err := verify()
	require.NoError(t, err)
	require.Equal(t, []string{`the manifest has no checksum for "disk2.vmdk.000000000"`}, notes)
	for _, name := range []string{"a.ovf", "disk 1.vmdk", "disk2.vmdk.000000001"} {
		f[name] += " "
		_, err = verify()
		require.ErrorIs(t, err, ErrChecksum)
		require.ErrorContains(t, err, name)
		f[name] = strings.TrimSuffix(f[name], " ")
	}
	f["a.mf"] = "MD5(a.ovf)= 00"
	_, err = verify()
	require.ErrorContains(t, err, "expected SHA1")
}

func FuzzRead(f *testing.F) {
	files := sample(f, "vmware")
	f.Add(files["a.ovf"], "SHA1(a.ovf)= 00")
	f.Add(files.archive(f), "")
	f.Add(sample(f, "virtualbox")["a.ovf"], "")
	f.Fuzz(func(t *testing.T, file, manifest string) {
		defer alloctest.Watch(t, 4<<20+1000*(len(file)+len(manifest)))()
		files["a.ovf"], files["a.mf"] = file, manifest
		a, err := read("a.ovf", func(name string) (diskimage.File, error) {
			require.True(t, fs.ValidPath(name), name)
			return files.open(name)
		})
		if err == nil {
			require.NotZero(t, a.Memory)
			_ = a.Verify(t.Context(), func(uint64, uint64) {})
		}
	})
}
