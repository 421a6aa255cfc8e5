package part

import (
	"bytes"
	"encoding/binary"
	"hash/crc32"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/testkit/alloctest"
	"ringo/testkit/tier"
)

func TestDiskModel(t *testing.T) {
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		data := bytes.Repeat([]byte{3}, 64<<10)
		below := faulty.New(data, faulty.Options{Late: true, Seed: rapid.Uint64().Draw(t, "seed")})
		d, err := New(below, 4096, 32<<10)
		require.NoError(t, err)
		return disktest.Subject{Disk: d, Content: data[:32<<10], Check: func() {
			now := below.Content()
			require.Equal(t, data[:4096], now[:4096], "before the range")
			require.Equal(t, data[36<<10:], now[36<<10:], "behind the range")
		}}
	})
}

func TestDiskRanges(t *testing.T) {
	below := ram.NewBytes(make([]byte, 8192), false)
	for _, c := range [][2]uint64{{0, 0}, {512, 8192}, {100, 512}, {0, 100}, {1<<64 - 512, 512}, {8192, 512}} {
		_, err := New(below, c[0], c[1])
		require.ErrorIs(t, err, block.ErrRange, "%v", c)
	}
}

// example is a table as an installer makes it.
func example() *Table {
	return &Table{ID: NewGUID(), Partitions: []Partition{
		{Number: 1, Type: EFISystem, ID: NewGUID(), Start: 64 << 10, Size: 64 << 10, Name: "EFI"},
		{Number: 3, Type: LinuxData, ID: NewGUID(), Start: 128 << 10, Size: 64<<10 + 512, Attributes: 4, Name: "Wurzel \U0001f333"},
	}}
}

func TestWriteAndRead(t *testing.T) {
	d := ram.NewBytes(make([]byte, 512<<10), false)
	_, err := Read(d)
	require.ErrorIs(t, err, ErrNone)
	want := example()
	require.NoError(t, Write(d, want))
	got, err := Read(d)
	require.NoError(t, err)
	require.Equal(t, want, got)
	p, err := got.Partitions[1].Open(d)
	require.NoError(t, err)
	require.EqualValues(t, 64<<10+512, p.Info().Size)
}

// TestDamage spoils each part of each copy: the other one is used, and Write
// repairs the damage.
func TestDamage(t *testing.T) {
	const size = 512 << 10
	for _, at := range []int{512, 530, 1024 + 40, 1024 + 16000, size - 512, size - 500, size - 33*512 + 40} {
		data := make([]byte, size)
		d := ram.NewBytes(data, false)
		want := example()
		require.NoError(t, Write(d, want))
		data[at] ^= 1
		got, err := Read(d)
		require.NoError(t, err, "byte %d", at)
		require.Error(t, got.Damage, "byte %d", at)
		require.Equal(t, want.Partitions, got.Partitions)
		require.NoError(t, Write(d, got))
		got, err = Read(d)
		require.NoError(t, err)
		require.NoError(t, got.Damage, "byte %d", at)
	}
}

func TestBothCopiesDamaged(t *testing.T) {
	data := make([]byte, 512<<10)
	d := ram.NewBytes(data, false)
	require.NoError(t, Write(d, example()))
	data[520], data[len(data)-1-33*512+512] = 9, 9
	_, err := Read(d)
	require.ErrorContains(t, err, "first copy of the GPT: the header's checksum")
	require.ErrorContains(t, err, "second copy of the GPT: the entries' checksum")
}

// TestPowerCut cuts at every write of a new table over none, over another one,
// over one with a damaged copy, and over an MBR.
func TestPowerCut(t *testing.T) {
	const size = 256 << 10
	old := example()
	gpt := make([]byte, size)
	require.NoError(t, Write(ram.NewBytes(gpt, false), old))
	damaged := bytes.Clone(gpt)
	damaged[600] ^= 1
	damaged[1030] ^= 1
	mbr := bytes.Clone(gpt) // with what an earlier GPT left
	clear(mbr[mbrEntries:mbrSignature])
	copy(mbr[mbrEntries:], []byte{0, 0, 0, 0, 0x83, 0, 0, 0, 128, 0, 0, 0, 128, 0, 0, 0})
	next := &Table{ID: NewGUID(), Partitions: []Partition{{Number: 2, Type: RingoPool, ID: NewGUID(), Start: 32 << 10, Size: 64 << 10}}}
	for name, before := range map[string][]byte{"none": make([]byte, size), "gpt": gpt, "damaged": damaged, "mbr": mbr} {
		was, wasErr := Read(ram.NewBytes(before, true))
		for cut := 1; ; cut++ {
			d := faulty.New(before, faulty.Options{CutAt: cut, Seed: uint64(cut)})
			if err := Write(d, next); err == nil {
				require.Greater(t, cut, 5)
				break
			}
			for range 20 {
				got, err := Read(ram.NewBytes(d.AfterCut(), true))
				if err != nil {
					require.ErrorIs(t, err, wasErr, "%s, cut at %d", name, cut)
					continue
				}
				if got.ID != next.ID {
					require.NoError(t, wasErr)
					require.Equal(t, was.Partitions, got.Partitions, "%s, cut at %d", name, cut)
				} else {
					require.Equal(t, next.Partitions, got.Partitions, "%s, cut at %d", name, cut)
				}
			}
		}
	}
}

func TestMBR(t *testing.T) {
	data := make([]byte, 512<<10)
	data[510], data[511] = 0x55, 0xaa
	copy(data[446:], []byte{0x80, 1, 1, 0, 0x83, 0, 0, 0, 128, 0, 0, 0, 128, 0, 0, 0})
	copy(data[462:], []byte{0, 1, 1, 0, 0x05, 0, 0, 0, 0, 1, 0, 0, 128, 0, 0, 0})
	got, err := Read(ram.NewBytes(data, true))
	require.NoError(t, err)
	require.True(t, got.MBR)
	require.Equal(t, []Partition{{Number: 1, MBRType: 0x83, Start: 64 << 10, Size: 64 << 10}}, got.Partitions)
	data[460] = 1
	_, err = Read(ram.NewBytes(data, true))
	require.ErrorContains(t, err, "MBR: partition 1 has")
}

func TestWriteRefuses(t *testing.T) {
	d := ram.NewBytes(make([]byte, 512<<10), false)
	for want, change := range map[string]func(*Table){
		"partitions may lie only":  func(t *Table) { t.Partitions[0].Start = 512 },
		"partitions 1 and 3 over":  func(t *Table) { t.Partitions[0].Size = 128 << 10 },
		"there are two partitions": func(t *Table) { t.Partitions[0].Number = 3 },
		"numbers go from 1 to 128": func(t *Table) { t.Partitions[0].Number = 129 },
		"needs a type":             func(t *Table) { t.Partitions[0].Type = GUID{} },
		"longer than 36":           func(t *Table) { t.Partitions[0].Name = string(bytes.Repeat([]byte("x"), 37)) },
	} {
		table := example()
		change(table)
		require.ErrorContains(t, Write(d, table), want)
	}
	require.ErrorContains(t, Write(ram.NewBytes(make([]byte, 16384), false), example()), "too small")
}

func TestGUID(t *testing.T) {
	require.Equal(t, byte(0x28), EFISystem[0])
	require.Equal(t, "C12A7328-F81F-11D2-BA4B-00A0C93EC93B", EFISystem.String())
	_, err := ParseGUID("C12A7328F81F-11D2-BA4B-00A0C93EC93B")
	require.Error(t, err)
}

// TestSfdisk compares with another program's view, where it is installed.
func TestSfdisk(t *testing.T) {
	sfdisk, err := exec.LookPath("sfdisk")
	if err != nil {
		tier.Missing(t, "sfdisk is not installed")
	}
	data := make([]byte, 512<<10)
	table := example()
	require.NoError(t, Write(ram.NewBytes(data, false), table))
	file := filepath.Join(t.TempDir(), "disk")
	require.NoError(t, os.WriteFile(file, data, 0o600))
	out, err := exec.Command(sfdisk, "--verify", file).CombinedOutput()
	require.NoError(t, err, "%s", out)
	out, err = exec.Command(sfdisk, "--dump", file).CombinedOutput()
	require.NoError(t, err, "%s", out)
	require.Contains(t, string(out), "label-id: "+table.ID.String())
	require.Contains(t, string(out), "start=         256, size=         129, type="+LinuxData.String())
}

// mend gives a header and its entries the right checksums, so that what is
// wrong in them is looked at.
func mend(b []byte) {
	binary.LittleEndian.PutUint32(b[88:], crc32.ChecksumIEEE(b[512:][:gptEntries*gptEntrySize]))
	clear(b[16:20])
	binary.LittleEndian.PutUint32(b[16:], crc32.ChecksumIEEE(b[:gptHeaderSize]))
}

func FuzzRead(f *testing.F) {
	data := make([]byte, 128<<10)
	t := &Table{Partitions: []Partition{{Number: 1, Type: LinuxData, Start: 40 << 10, Size: 4096}}}
	require.NoError(f, Write(ram.NewBytes(data, false), t))
	f.Add(disktest.Word(512+72, 1<<40))
	f.Add(disktest.Word(446, 0x0000008300000000))
	f.Fuzz(func(t *testing.T, input []byte) {
		defer alloctest.Watch(t, 8<<20)()
		data := disktest.Patch(data, input)
		mend(data[512:])
		d := ram.NewBytes(data, true)
		table, err := Read(d)
		if err != nil {
			return
		}
		for _, p := range table.Partitions {
			_, err := p.Open(d)
			require.NoError(t, err)
		}
	})
}
