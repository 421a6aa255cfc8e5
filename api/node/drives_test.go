package node

import (
	"bytes"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/memory"
	"ringo/node/admission"
	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
)

// partitioned is a disk with two partitions.
func partitioned(t *testing.T) block.Disk {
	d := ram.NewBytes(make([]byte, 8<<20), false)
	require.NoError(t, part.Write(d, &part.Table{ID: part.NewGUID(), Partitions: []part.Partition{
		{Number: 1, Type: part.LinuxData, ID: part.NewGUID(), Start: 1 << 20, Size: 1 << 20, Name: "root"},
		{Number: 2, Type: part.LinuxData, ID: part.NewGUID(), Start: 2 << 20, Size: 2 << 20},
	}}))
	return d
}

func noneHeld() uint64 { return 0 }

func newDrives(t *testing.T) *drives {
	arena, err := memory.NewArena(64 << 20)
	require.NoError(t, err)
	return &drives{
		frames: arena, memory: admission.New(64<<20, noneHeld, nil), users: map[string]string{}, kept: map[*bundle.Disk]block.Disk{},
		host: []HostDisk{{Name: "nvme0n1", Disk: partitioned(t)}, {Name: "sda", Disk: partitioned(t)}},
	}
}

func TestDevicesHaveOneUser(t *testing.T) {
	s := newDrives(t)
	web, err := s.forGuest("nvme0n1p1", "VM web", false)
	require.NoError(t, err)
	require.EqualValues(t, 1<<20, web.Info().Size)
	for _, name := range []string{"nvme0n1p1", "nvme0n1"} {
		_, err = s.forGuest(name, "VM db", false)
		require.ErrorIs(t, err, ErrInUse)
		require.ErrorContains(t, err, "VM db cannot have "+name+", because VM web has nvme0n1p1")
	}
	db, err := s.forGuest("nvme0n1p2", "VM db", true)
	require.NoError(t, err)
	require.ErrorIs(t, block.WriteAt(db, make([]byte, 512), 0), block.ErrReadOnly)
	_, err = s.forGuest("sda", "VM db", false)
	require.NoError(t, err)
	_, err = s.forGuest("sda1", "VM web", false)
	require.ErrorIs(t, err, ErrInUse)
	require.NoError(t, web.Close())
	require.NoError(t, db.Close())
	_, err = s.forGuest("nvme0n1", "VM db", false)
	require.NoError(t, err)
}

func TestDevicesByName(t *testing.T) {
	s := newDrives(t)
	for _, name := range []string{"nvme0n11", "nvme0n1p", "nvme0n1p0", "nvme0n1p01", "sdap1", "sdb", "", "1"} {
		_, err := s.forGuest(name, "VM web", false)
		require.ErrorIs(t, err, ErrNoDevice, name)
		require.ErrorContains(t, err, "there are nvme0n1, sda and their partitions")
	}
	_, err := s.forGuest("sda3", "VM web", false)
	require.ErrorContains(t, err, "sda has no partition 3; it has 2 partitions")
	require.Empty(t, s.users)
	s.host = nil
	_, err = s.forGuest("sda", "VM web", false)
	require.ErrorContains(t, err, "no driver has found a disk")
}

// TestImagesKeepWhatIsWritten: for as long as the node runs.
func TestImagesKeepWhatIsWritten(t *testing.T) {
	s := newDrives(t)
	var archive bytes.Buffer
	image := bytes.Repeat([]byte("image"), 200) // not a multiple of a sector
	require.NoError(t, bundle.Write(&archive, []bundle.File{
		{Name: bundle.ConfigName, Data: []byte("vms: [{name: a, memory: 2M, kernel: i, disks: [{image: i}, {ram: 1M}]}]")}, {Name: "i", Data: image},
	}))
	b, err := bundle.Parse(archive.Bytes())
	require.NoError(t, err)
	v := &b.VMs[0]
	for i, size := range []uint64{1024, 1 << 20} {
		first, err := s.open(b, v, &v.Disks[i], nil)
		require.NoError(t, err)
		require.Equal(t, size, first.Info().Size)
		require.NoError(t, block.WriteAt(first, bytes.Repeat([]byte{7}, 512), 512))
		require.NoError(t, first.Close())
		again, err := s.open(b, v, &v.Disks[i], nil)
		require.NoError(t, err)
		got := make([]byte, 1024)
		require.NoError(t, block.ReadAt(again, got, 0))
		require.Equal(t, bytes.Repeat([]byte{7}, 512), got[512:])
		require.Equal(t, i == 0, bytes.Equal(image[:512], got[:512]))
	}
	data, _ := b.File("i")
	require.Equal(t, image, data, "the bundle stays as it is")
}

// TestBackingFileOfAnySize: a file of the bundle need not fill its last sector.
func TestBackingFileOfAnySize(t *testing.T) {
	s := newDrives(t)
	top := make([]byte, 1<<20)
	middle := bytes.Clone(top)
	require.NoError(t, qcow2.Create(ram.NewBytes(top, false), qcow2.New{Size: 4096, Backing: "/var/images/middle", Format: "qcow2"}))
	require.NoError(t, qcow2.Create(ram.NewBytes(middle, false), qcow2.New{Size: 4096, Backing: "base", Format: "raw"}))
	files := map[string][]byte{"disks/top": top, "middle": middle, "disks/base": bytes.Repeat([]byte{7}, 1500), "k": {1}}
	var archive bytes.Buffer
	config := "vms: [{name: a, memory: 2M, kernel: k, disks: [{image: disks/top}]}]"
	read := func(name string) ([]byte, error) {
		if data, ok := files[name]; ok {
			return data, nil
		}
		return nil, errors.New("it is not there")
	}
	require.NoError(t, bundle.Make(&archive, []byte(config), read))
	b, err := bundle.Parse(archive.Bytes())
	require.NoError(t, err)
	require.Len(t, b.Files(), 5, "a bundle has the files below its images")
	d, err := s.open(b, &b.VMs[0], &b.VMs[0].Disks[0], nil)
	require.NoError(t, err)
	got := make([]byte, 2048)
	require.NoError(t, block.ReadAt(d, got, 0))
	require.Equal(t, append(bytes.Repeat([]byte{7}, 1500), make([]byte, 548)...), got)
	require.NoError(t, d.Close())

	delete(files, "disks/base")
	err = bundle.Make(&archive, []byte(config), read)
	require.EqualError(t, err, `ringo.yaml:1: vms[0].disks: no such file in the bundle: the image "disks/top" needs its backing file "base": it is not there`)
}

// TestDiskInRAMTakesWhatIsFree: a guest that fills its disk leaves alone what is
// promised to others.
func TestDiskInRAMTakesWhatIsFree(t *testing.T) {
	s := newDrives(t)
	l := admission.New(1<<20, noneHeld, nil)
	require.NoError(t, l.Reserve(1<<20-64<<10, 0, nil))
	s.frames = diskFrames{s.frames, l}
	d, err := s.inRAM(nil, &bundle.Disk{RAM: 1 << 20}, nil)
	require.NoError(t, err)
	p := bytes.Repeat([]byte{1}, 4096)
	written := uint64(0)
	for err = nil; err == nil; written += 4096 {
		err = block.WriteAt(d, p, written)
	}
	require.ErrorIs(t, err, block.ErrNoSpace)
	require.LessOrEqual(t, written, uint64(68<<10))
	require.Zero(t, l.Usage().Free)
	require.NoError(t, block.Do(d, &block.Request{Op: block.Discard, Length: 64 << 10}))
	require.EqualValues(t, 64<<10, l.Usage().Free, "what is discarded is free again")
}
