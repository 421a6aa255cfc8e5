package diskimage

import (
	"bytes"
	"fmt"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/diskimage/imagetest"
)

type memoryDisk []byte

func (d memoryDisk) Write(p []byte, at uint64) error {
	copy(d[at:][:len(p)], p)
	return nil
}
func (d memoryDisk) Zero(at, n uint64) error {
	clear(d[at:][:n])
	return nil
}

type memoryTree map[string][]byte

func (m memoryTree) tree() Tree {
	return Tree{Open: func(name string) (File, error) {
		if !fs.ValidPath(name) {
			panic("asked for " + name)
		} else if m[name] == nil {
			return File{}, fs.ErrNotExist
		}
		return FileOf(m[name]), nil
	}}
}

// flatten reads a chain as an import does.
func flatten(t Tree, name string) ([]byte, error) {
	c, err := t.OpenChain(name, FormatOf(name), "")
	if err != nil {
		return nil, err
	}
	if c.Size() > 64<<20 {
		return nil, ErrUnsupported
	}
	disk, r := make(memoryDisk, c.Size()), c[0].Reader()
	defer r.Close()
	if _, err := io.ReadFull(r, disk[:c[0].Size]); err != nil {
		return nil, err
	}
	for _, l := range c[1:] {
		if err := l.Apply(disk); err != nil {
			return nil, err
		}
	}
	head, err := c.Head(40 << 10)
	if err == nil && !bytes.HasPrefix(disk, head) {
		panic("the head differs")
	}
	return disk, err
}

func requireChain(t *testing.T, want []byte, tree Tree, name string) {
	t.Helper()
	got, err := flatten(tree, name)
	require.NoError(t, err)
	require.True(t, bytes.Equal(want, got), name)
}

func randomBytes(seed, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(seed), byte(seed >> 8)}).Read(b)
	return b
}

// someWrites has data and zeroes, in no order, and reaches both ends of a disk.
func someWrites(seed, size int) []imagetest.Write {
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	all := []imagetest.Write{{At: size - 512, Data: randomBytes(seed, 512)}, {At: 512 * seed, Data: randomBytes(seed, 512)}, {At: seed << 20, Data: make([]byte, 1<<20)}}
	for i := range 40 {
		w := imagetest.Write{At: random.IntN(size/512-64) * 512, Data: randomBytes(100*seed+i, (1+random.IntN(64))*512)}
		if i%4 == 0 {
			clear(w.Data)
		}
		all = append(all, w)
	}
	return all
}

// esxiChain has a flat disk, and a delta of each type.
func esxiChain(size int, more ...imagetest.Write) (memoryTree, []byte) {
	disk := randomBytes(0, size)
	m := memoryTree{"vm/d0.vmdk": imagetest.Descriptor(imagetest.Flat, "d0-flat.vmdk", size, 7, "", 0), "vm/d0-flat.vmdk": disk}
	for i, kind := range []string{imagetest.VMFSSparse, imagetest.SESparse} {
		writes, extent := someWrites(1+i, size), fmt.Sprintf("d%d-delta.vmdk", i+1)
		if kind == imagetest.SESparse {
			writes = append(writes, more...)
		}
		m[fmt.Sprintf("vm/d%d.vmdk", i+1)] = imagetest.Descriptor(kind, extent, size, uint32(8+i), fmt.Sprintf("d%d.vmdk", i), uint32(7+i))
		m["vm/"+extent], disk = imagetest.Delta(kind, disk, writes...), imagetest.Written(disk, writes...)
	}
	return m, disk
}

func TestDeltasOfESXi(t *testing.T) {
	// More than 4096 grains need both parts of an SEsparse grain's number.
	m, want := esxiChain(36<<20, imagetest.Write{At: 4 << 20, Data: randomBytes(9, 17<<20)})
	requireChain(t, want, m.tree(), "vm/d2.vmdk")

	c, err := m.tree().OpenChain("vm/d2.vmdk", VMDK, "vm/d0.vmdk")
	require.NoError(t, err)
	require.Equal(t, []string{"vm/d1.vmdk", "vm/d2.vmdk"}, []string{c[0].Name, c[1].Name})
	_, err = m.tree().OpenChain("vm/d1.vmdk", VMDK, "vm/d2.vmdk")
	require.ErrorContains(t, err, "not among its parents")

	w := newWorkshop(t)
	for name, content := range m {
		require.NoError(t, os.WriteFile(filepath.Join(w.dir, filepath.Base(name)), content, 0o600))
	}
	require.NoError(t, os.WriteFile(filepath.Join(w.dir, "raw"), want, 0o600))
	w.run("qemu-img compare -f vmdk -F raw d2.vmdk raw")
}

// orderedFile counts the reads that go back.
type orderedFile struct {
	io.ReaderAt
	at, back int64
}

func (f *orderedFile) ReadAt(p []byte, at int64) (int, error) {
	if at < f.at {
		f.back++
	}
	f.at = at
	return f.ReaderAt.ReadAt(p, at)
}

func TestADeltaIsReadInTheOrderOfItsFile(t *testing.T) {
	m, want := esxiChain(4 << 20)
	const name = "vm/d2-delta.vmdk"
	file := &orderedFile{ReaderAt: bytes.NewReader(m[name])}
	requireChain(t, want, Tree{Open: func(n string) (File, error) {
		if n == name {
			return NewFile(file, uint64(len(m[name]))), nil
		}
		return m.tree().Open(n)
	}}, "vm/d2.vmdk")
	require.Less(t, file.back, int64(6))
}

func TestChainsOfQemuImg(t *testing.T) {
	for _, c := range []struct{ base, format, options string }{
		{"raw", "qcow2", "cluster_size=4096"}, {"qcow2", "qcow2", "extended_l2=on"},
		{"vmdk", "vmdk", "zeroed_grain=on"}, {"vmdk", "vmdk", "subformat=twoGbMaxExtentSparse"},
	} {
		w := newWorkshop(t)
		// A guest may have written the header of an image to its raw disk.
		require.NoError(t, os.WriteFile(filepath.Join(w.dir, "raw"), append([]byte("QFI\xfb"), randomBytes(1, 2<<20-4)...), 0o600))
		w.run("qemu-img convert -f raw -O " + c.base + " raw base." + c.base)
		w.run(fmt.Sprintf("qemu-img create -f %s -o %s -b base.%s -F %[3]s mid.%[1]s", c.format, c.options, c.base))
		w.run("qemu-io mid."+c.format, "-c", "write -P 1 1k 70k", "-c", "write -z 128k 130k", "-c", "write -P 2 2047k 1k")
		w.run(fmt.Sprintf("qemu-img create -f %s -b mid.%[1]s -F %[1]s top.%[1]s", c.format))
		if c.format == "qcow2" {
			w.run("qemu-io top.qcow2", "-c", "write -P 5 0 256k", "-c", "write -c -P 6 1M 64k")
			w.run("qemu-img snapshot -c before top.qcow2")
			w.run("qemu-img resize top.qcow2 3M")
		}
		w.run("qemu-io top."+c.format, "-c", "write -P 3 512k 4k", "-c", "write -P 4 4k 512")
		w.run("qemu-img convert -O raw top." + c.format + " want")
		requireChain(t, w.bytes("want"), Tree{Open: w.open}, "top."+c.format)
	}
}

func hyperVChain(size int) (memoryTree, []byte) {
	disk := make([]byte, size)
	m := memoryTree{}
	for i, parent := range []string{"", `D:\Hyper-V\vm\0.vhdx`, `.\1.vhdx`} {
		writes := someWrites(i, size)
		if i == 0 {
			writes = []imagetest.Write{{Data: randomBytes(0, size-1<<20)}}
		}
		m[fmt.Sprintf("vm/%d.vhdx", i)] = imagetest.VHDX{ID: byte(i + 1), ParentID: byte(i), Parent: parent}.Make(disk, writes...)
		disk = imagetest.Written(disk, writes...)
	}
	return m, disk
}

func TestCheckpointsOfHyperV(t *testing.T) {
	m, want := hyperVChain(6 << 20)
	requireChain(t, want, m.tree(), "vm/2.vhdx")
	m["Hyper-V/vm/0.vhdx"], m["vm/0.vhdx"] = m["vm/0.vhdx"], imagetest.VHDX{ID: 9}.Make(want) // a namesake
	requireChain(t, want, m.tree(), "vm/2.vhdx")
	delete(m, "Hyper-V/vm/0.vhdx")
	_, err := flatten(m.tree(), "vm/2.vhdx")
	require.ErrorContains(t, err, `"vm/0.vhdx" is not the parent that it was made of`)
}

func TestBrokenChainsAreRefused(t *testing.T) {
	const size = 4 << 20
	sound, _ := esxiChain(size)
	parent := func(name string, cid uint32) func(memoryTree) {
		return func(m memoryTree) {
			m["vm/d1.vmdk"] = imagetest.Descriptor(imagetest.VMFSSparse, "d1-delta.vmdk", size, 8, name, cid)
		}
	}
	for says, change := range map[string]func(memoryTree){
		"its own ancestor":          parent("d2.vmdk", 9),
		"was written to since":      parent("d0.vmdk", 6),
		"lies outside the share":    parent("../../../etc/d.vmdk", 7),
		`"/vmfs/volumes/a/b.vmdk"`:  parent("/vmfs/volumes/a/b.vmdk", 7),
		`"d0-flat.vmdk": file does`: func(m memoryTree) { delete(m, "vm/d0-flat.vmdk") },
		"journal to replay":         func(m memoryTree) { m["vm/d2-delta.vmdk"][512+24] = 1 },
		"unknown variant":           func(m memoryTree) { m["vm/d2-delta.vmdk"][40] = 1 },
		"end of a grain":            func(m memoryTree) { m["vm/d1-delta.vmdk"] = m["vm/d1-delta.vmdk"][:len(m["vm/d1-delta.vmdk"])-512] },
		"more than 64 images": func(m memoryTree) {
			for i := range 100 {
				m[fmt.Sprintf("vm/x%d.vmdk", i)] = imagetest.Descriptor(imagetest.VMFSSparse, "d1-delta.vmdk", size, 7, fmt.Sprintf("x%d.vmdk", i+1), 7)
			}
			parent("x0.vmdk", 7)(m)
		},
	} {
		m := memoryTree{}
		for name, content := range sound {
			m[name] = slices.Clone(content)
		}
		change(m)
		_, err := m.tree().OpenChain("vm/d2.vmdk", VMDK, "")
		require.ErrorContains(t, err, says)
	}
}

// TestDamagedDeltas changes bytes of the headers and tables. Nothing may panic, or write outside the disk.
func TestDamagedDeltas(t *testing.T) {
	esxi, _ := esxiChain(3 << 20)
	hyperV, _ := hyperVChain(3 << 20)
	random, disk := rand.New(rand.NewPCG(1, 2)), make(memoryDisk, 3<<20)
	for _, c := range []struct {
		m         memoryTree
		top, file string
		places    []int
	}{
		{esxi, "vm/d1.vmdk", "vm/d1-delta.vmdk", []int{0, 2048, 2560}},
		{esxi, "vm/d2.vmdk", "vm/d2-delta.vmdk", []int{0, 64, 128, 4096, 8192}},
		{hyperV, "vm/2.vhdx", "vm/2.vhdx", []int{2 << 20, 2<<20 + 64<<10, 3 << 20, 3<<20 + 8*4096}},
	} {
		refused := 0
		for range 200 {
			b := &c.m[c.file][c.places[random.IntN(len(c.places))]+random.IntN(72)]
			before := *b
			*b = byte(random.Uint32())
			if chain, err := c.m.tree().OpenChain(c.top, FormatOf(c.top), ""); err != nil {
				refused++
			} else if chain.Size() == uint64(len(disk)) {
				require.NoError(t, chain[len(chain)-1].Apply(disk))
			}
			*b = before
		}
		require.Greater(t, refused, 20)
	}
}

func TestWithinReadsOnlyItsRanges(t *testing.T) {
	disk := randomBytes(1, 1<<20)
	c, err := memoryTree{"a": disk}.tree().OpenChain("a", Raw, "")
	require.NoError(t, err)
	r := c[0].Within(func(at uint64) (uint64, uint64, error) { return (at + 12288) &^ 16383, 4096, nil }).Reader()
	defer r.Close()
	got, err := io.ReadAll(r)
	require.NoError(t, err)
	for at := 0; at < len(disk); at += 16384 {
		clear(disk[at+4096:][:12288])
	}
	require.True(t, bytes.Equal(disk, got))
}

func TestApplyStream(t *testing.T) {
	const size = 4<<20 + 512
	want := imagetest.Written(make([]byte, size), someWrites(1, size)...)
	stream, got := imagetest.Stream(want), make(memoryDisk, size)
	require.NoError(t, ApplyStream(bytes.NewReader(stream), size, got))
	require.True(t, bytes.Equal(want, got))
	require.ErrorIs(t, ApplyStream(bytes.NewReader(stream[:len(stream)-512]), size, got), ErrIncomplete)
	require.ErrorContains(t, ApplyStream(bytes.NewReader(stream), size-512, got), "for a disk of 8192")
	again := slices.Concat(stream[:len(stream)-512], stream[64<<10:])
	require.ErrorContains(t, ApplyStream(bytes.NewReader(again), size, got), "for sector 0")

	w := newWorkshop(t)
	require.NoError(t, os.WriteFile(filepath.Join(w.dir, "raw"), want, 0o600))
	require.NoError(t, os.WriteFile(filepath.Join(w.dir, "s.vmdk"), stream, 0o600))
	w.run("qemu-img compare -f vmdk -F raw s.vmdk raw")
	stream[64<<10+100]++
	require.ErrorIs(t, ApplyStream(bytes.NewReader(stream), size, got), ErrCorrupt)
}
