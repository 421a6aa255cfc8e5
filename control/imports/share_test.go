package imports_test

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/boot/firmware/firmwaretest"
	"ringo/machine/nvram"
	"ringo/storage/diskimage/imagetest"
	"ringo/storage/share"
)

func fromShare(path string) v1.NewImport {
	return v1.NewImport{Share: "nas", Path: path, Choices: choices()}
}

func (s *site) plan(n v1.NewImport) (p v1.ImportPlan, notes, obstacles string) {
	s.t.Helper()
	p, err := s.c.Imports().Plan(s.t.Context(), n)
	require.NoError(s.t, err)
	return p, strings.Join(p.Notes, "\n"), strings.Join(p.Obstacles, "\n")
}

// putLinkedClone writes a VM of ESXi with a snapshot, whose base is a template's disk. It returns its disk.
func (s *site) putLinkedClone() []byte {
	const size = 3 << 20
	disk := noise(1, size)
	s.put("golden/base-flat.vmdk", disk)
	parent := "/vmfs/volumes/5f3c-77aa/golden/base.vmdk"
	s.put("golden/base.vmdk", imagetest.Descriptor(imagetest.Flat, "base-flat.vmdk", size, 0, "", 0))
	for i, kind := range []string{imagetest.VMFSSparse, imagetest.SESparse} {
		name, writes := fmt.Sprintf("web-00000%d", i+1), someWrites(byte(i+1))
		s.put("web/"+name+".vmdk", imagetest.Descriptor(kind, name+"-delta.vmdk", size, uint32(i+1), parent, uint32(i)))
		s.put("web/"+name+"-delta.vmdk", imagetest.Delta(kind, disk, writes...))
		disk, parent = imagetest.Written(disk, writes...), name+".vmdk"
	}
	s.put("iso/tools.iso", noise(2, 6144))
	s.put("web/web.vmx", []byte(`memsize = "16"
ethernet0.present = "TRUE"
ethernet0.networkName = "VM Network"
ethernet0.generatedAddress = "00:0C:29:00:00:02"
scsi0:0.present = "TRUE"
scsi0:0.fileName = "web-000002.vmdk"
ide1:0.present = "TRUE"
ide1:0.fileName = "/vmfs/volumes/5f3c-77aa/iso/tools.iso"
`))
	return disk
}

func TestImportOfADatastoresFolder(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	disk := s.putLinkedClone()
	s.put("web/spare.vmdk", nil)
	s.put("web/.lck-4a01000000000000", nil)
	_, notes, obstacles := s.plan(fromShare("web"))
	require.Contains(t, obstacles, "is in use")
	require.Contains(t, notes, `"spare.vmdk" is left out`)
	require.NotContains(t, notes, "web-000001", "a parent is part of the disk")
	require.NoError(t, os.Remove(filepath.Join(s.dir, "web/.lck-4a01000000000000")))

	require.Contains(t, s.run(fromShare("/web/")), "new: imported")
	s.requireVolume("new-disk0", disk)
	s.requireVolume("new-cdrom0", noise(2, 6144))
	vm, err := s.c.VMs().Get(t.Context(), "new")
	require.NoError(t, err)
	require.Equal(t, "00:0c:29:00:00:02", vm.Definition.NICs[0].MAC)
	require.Empty(t, s.Node.Shares.Users("nas"))
}

func TestImportFromProxmox(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	disk := append([]byte("QFI\xfb"), noise(1, 1<<20-4)...) // a raw disk is not judged by its content
	s.put("pve/images/100/vm-100-disk-0.raw", disk[:4096])
	s.put("pve/conf/vm-100-disk-1.raw", noise(2, 8192))
	s.put("pve/conf/100.conf", []byte("memory: 16\nvirtio0: nas:100/vm-100-disk-0.raw,size=1M\nsata0: local-lvm:vm-100-disk-1\nnet0: virtio=BC:24:11:00:00:01,bridge=vmbr0,tag=7\n"))
	_, _, obstacles := s.plan(fromShare("pve/conf"))
	require.Contains(t, obstacles, "have 4096 bytes")
	s.put("pve/images/100/vm-100-disk-0.raw", disk)
	p, _, _ := s.plan(v1.NewImport{Share: "nas", Path: "pve/conf/100.conf"})
	require.Equal(t, "vm-100 [vmbr0] [virtio0 sata0]", fmt.Sprint(p.Name, " ", p.Networks, p.Slots))
	s.run(fromShare("pve/conf"))
	s.requireVolume("new-disk0", disk)
	s.requireVolume("new-disk1", noise(2, 8192))
}

func TestImportKeepsTheUEFIVariablesOfProxmox(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	flash := firmwaretest.Variables2011()
	s.put("100.conf", []byte("memory: 16\nbios: ovmf\nefidisk0: lvm:vm-100-disk-0,efitype=4m,pre-enrolled-keys=1,size=4M\n"))
	s.put("vm-100-disk-0.raw", noise(1, 4<<20))
	_, notes, _ := s.plan(fromShare("100.conf"))
	require.Contains(t, notes, "efidisk0 cannot be read: it has no intact variables")

	s.put("vm-100-disk-0.raw", append(flash, make([]byte, 1<<20)...))
	_, notes, _ = s.plan(fromShare("100.conf"))
	require.NotContains(t, notes, "UEFI variables")
	s.run(fromShare("100.conf"))
	v, err := s.Node.VMs.Find("new")
	require.NoError(t, err)
	content, err := v.NVRAM().Get()
	require.NoError(t, err)
	record, err := nvram.Decode(content)
	require.NoError(t, err)
	require.True(t, record.SecureBoot && bytes.Equal(flash, record.Variables))
}

// A snapshot's descriptor has no UUID of its own.
func TestImportKeepsTheUUIDOfAVMDK(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	s.putLinkedClone()
	appendTo := func(name, text string) {
		content, err := os.ReadFile(filepath.Join(s.dir, name))
		require.NoError(t, err)
		s.put(name, append(content, text...))
	}
	appendTo("golden/base.vmdk", "\nddb.uuid = \"60 00 C2 9a 1b 2c 3d 4e-5f 60 71 82 93 a4 b5 c6\"\n")
	appendTo("web/web.vmx", "\ndisk.EnableUUID = TRUE\nscsi0.virtualDev = pvscsi\n")
	p, _, _ := s.plan(fromShare("web/web.vmx"))
	require.Contains(t, p.Text, "wwn: 6000c29a1b2c3d4e5f60718293a4b5c6")

	p, _, _ = s.plan(v1.NewImport{Share: "nas", Path: "web/web.vmx"})
	require.Contains(t, strings.Join(p.DeviceNotes[v1.DevicesModern], "\n"), "from SCSI to SATA")
}

func TestImportFromHyperV(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const dir = "exports/DC 1/Virtual Hard Disks/"
	mbr := make([]byte, 512)
	mbr[446] = 0x80
	mbr[450] = 7
	mbr[510] = 0x55
	mbr[511] = 0xaa
	blank, first := make([]byte, 2<<20), imagetest.Write{Data: noise(1, 1<<20)}
	base := imagetest.Written(blank, first)
	// The partition table is in the checkpoint.
	writes := append(someWrites(3), imagetest.Write{Data: mbr})
	s.put(dir+"system.vhdx", imagetest.VHDX{ID: 1}.Make(blank, first))
	s.put(dir+"system_B.avhdx", imagetest.VHDX{ID: 2, ParentID: 1, Parent: `C:\VMs\system.vhdx`}.Make(base, writes...))
	s.put(dir+"system_C.avhdx", imagetest.VHDX{ID: 3, ParentID: 1, Parent: `.\system.vhdx`}.Make(base, someWrites(4)...))
	s.put(dir+"a data.vhdx", imagetest.VHDX{ID: 4}.Make(blank, someWrites(5)...))

	_, _, obstacles := s.plan(fromShare(dir + "system.vhdx"))
	require.Contains(t, obstacles, "lacks what was written to its checkpoint")
	p, _, _ := s.plan(v1.NewImport{Share: "nas", Path: dir + "a d*"})
	require.Equal(t, "a-data [a data.vhdx]", fmt.Sprint(p.Name, " ", p.Slots))
	n := fromShare("exports/DC 1")
	_, _, obstacles = s.plan(n)
	require.Contains(t, obstacles, "branches of one disk")
	p, _, obstacles = s.plan(v1.NewImport{Share: "nas", Path: n.Path, Skip: []string{"system_C.avhdx"}})
	require.Equal(t, "DC-1 windows bios ", fmt.Sprint(p.Name, " ", p.OS, " ", p.Firmware, " ", obstacles))
	n.Skip, n.Choices.VCPUs = []string{"system_C.avhdx"}, 1
	s.run(n)
	s.requireVolume("new-disk0", imagetest.Written(base, writes...))
	s.requireVolume("new-disk1", imagetest.Written(blank, someWrites(5)...))
}

// A running VM locks its checkpoint, and a checkpoint in the VHD format cannot be read.
func TestAHyperVDiskWithAnUnreadableCheckpoint(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	const id = "_0F2D6B1C-8A43-4E0B-9C55-1D2E3F405162"
	for _, name := range []string{"a.vhdx", "b.vhdx", "a_2.vhdx"} {
		s.put(name, imagetest.VHDX{ID: 1}.Make(make([]byte, 1<<20)))
	}
	s.put("a"+id+".avhdx", nil)
	s.put("B"+id+".avhd", nil)
	for name, refused := range map[string]bool{"a.vhdx": true, "b.vhdx": true, "a_2.vhdx": false} {
		_, _, obstacles := s.plan(fromShare(name))
		require.Equal(t, refused, strings.Contains(obstacles, "its checkpoint"), name)
	}
}

// watchedShare calls a function before each read.
type watchedShare struct {
	share.FS
	read func(name string, offset int64) error
}

type watchedFile struct {
	share.File
	read func(name string, offset int64) error
}

func (s watchedShare) Open(ctx context.Context, name string) (share.File, error) {
	f, err := s.FS.Open(ctx, name)
	return watchedFile{f, s.read}, err
}

func (f watchedFile) ReadAt(ctx context.Context, p []byte, offset int64) (int, error) {
	if err := f.read(f.Info().Name, offset); err != nil {
		return 0, err
	}
	return f.File.ReadAt(ctx, p, offset)
}

func TestAFailedCopyLeavesNothing(t *testing.T) {
	for says, fault := range map[string]func(*site) error{
		"I/O error": func(*site) error { return share.ErrMedium },
		"changed during the transfer": func(s *site) error {
			return os.Chtimes(filepath.Join(s.dir, "web/web-000002-delta.vmdk"), time.Time{}, time.Now().Add(time.Hour))
		},
	} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			s := newSite(t)
			s.putLinkedClone()
			s.share = watchedShare{s.share, func(name string, offset int64) error {
				if name == "base-flat.vmdk" && offset > 0 {
					return fault(s)
				}
				return nil
			}}
			_, err := s.end(s.start(fromShare("web")))
			require.ErrorContains(t, err, says)
			s.requireNothingMade()
		})
	}
}

func TestNothingIsReadOutsideTheShare(t *testing.T) {
	t.Parallel()
	s := newSite(t)
	outside := filepath.Join(t.TempDir(), "disk.raw")
	require.NoError(t, os.WriteFile(outside, noise(1, 4096), 0o600))
	up, err := filepath.Rel(s.dir, outside)
	require.NoError(t, err)
	s.put("a.conf", []byte("memory: 16\nsata0: nas:"+up+"\nsata1: "+outside+"\n"))
	s.put("b.vmx", []byte("memsize = 16\nide0:0.present = true\nide0:0.fileName = "+up+"\nide0:1.present = true\nide0:1.fileName = c.vmdk\n"))
	s.put("c.vmdk", imagetest.Descriptor(imagetest.Flat, up, 4096, 1, "", 0))
	for _, name := range []string{"a.conf", "b.vmx"} {
		p, _, _ := s.plan(fromShare(name))
		require.Len(t, p.Obstacles, 2, name)
	}
	for path, says := range map[string]string{"../x.vmx": "has . or ..", "none": "expected a folder", "none.vmx": "no such file"} {
		_, err := s.c.Imports().Plan(t.Context(), fromShare(path))
		require.ErrorContains(t, err, says)
	}
	_, err = s.c.Imports().Plan(t.Context(), v1.NewImport{Share: "other"})
	require.ErrorContains(t, err, "no such share")
}
