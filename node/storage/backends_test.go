package storage

import (
	"bytes"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/memory/memorytest"
	"ringo/node/admission"
	"ringo/storage/block"
	"ringo/storage/qcow2"
	"ringo/storage/ram"
)

// TestImagesKeepWhatIsWritten: for as long as the node runs.
func TestImagesKeepWhatIsWritten(t *testing.T) {
	s := newBackends(t)
	var archive bytes.Buffer
	image := bytes.Repeat([]byte("image"), 200) // not a multiple of a sector
	require.NoError(t, bundle.Write(&archive, []bundle.File{
		{Name: bundle.ConfigName, Data: []byte("vms: [{name: a, memory: 2M, kernel: i, disks: [{image: i}, {ram: 1M}]}]")}, {Name: "i", Data: image},
	}))
	b, err := bundle.Parse(archive.Bytes())
	require.NoError(t, err)
	v := &b.VMs[0]
	for i, size := range []uint64{1024, 1 << 20} {
		first, err := s.Open(b, v, &v.Disks[i], nil)
		require.NoError(t, err)
		require.Equal(t, size, first.Info().Size)
		require.NoError(t, block.WriteAt(first, bytes.Repeat([]byte{7}, 512), 512))
		require.NoError(t, first.Close())
		again, err := s.Open(b, v, &v.Disks[i], nil)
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
	s := newBackends(t)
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
	d, err := s.Open(b, &b.VMs[0], &b.VMs[0].Disks[0], nil)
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
	s := newBackends(t)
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

func noneHeld() uint64 { return 0 }

func newBackends(t *testing.T) *Backends {
	arena, err := memorytest.NewArena(64 << 20)
	require.NoError(t, err)
	return NewBackends(NewPools(nil, admission.New(64<<20, noneHeld, nil), nil, nil), arena, nil)
}
