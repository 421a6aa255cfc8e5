package readertest

import (
	"bytes"
	"compress/gzip"
	"debug/elf"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot"
	"ringo/boot/boottest"
	"ringo/boot/image"
	"ringo/boot/layout"
	"ringo/boot/loader"
	"ringo/boot/loader/extlinux"
	"ringo/boot/loader/grub"
	"ringo/internal/limits"
	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/ext4"
	"ringo/storage/iso9660"
	"ringo/storage/lvm"
	"ringo/storage/medium"
	"ringo/storage/part"
	"ringo/storage/ram"
)

// onDisk makes a reader of a function that reads a disk.
func onDisk(read func(block.Disk) error) func(*testing.T, []byte, int64) (int64, error) {
	return func(_ *testing.T, file []byte, _ int64) (int64, error) {
		return 0, read(ram.NewBytes(file[:len(file)&^511], true))
	}
}

func gunzip(t *testing.T, name string) []byte {
	f, err := os.Open(name)
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	data, err := io.ReadAll(z)
	require.NoError(t, err)
	return data
}

func gpt(t *testing.T) []byte {
	b := make([]byte, 2*mib)
	require.NoError(t, part.Write(ram.NewBytes(b, false), &part.Table{Partitions: []part.Partition{{Number: 1, Type: part.LinuxData, Start: mib, Size: 4096}}}))
	return b
}

// gptWithEntries has only its first copy.
func gptWithEntries(t *testing.T, n int) []byte {
	b := gpt(t)
	clear(b[len(b)-512:])
	h := b[512:][:92]
	le.PutUint32(h[80:], uint32(n))
	le.PutUint32(h[88:], crc32.ChecksumIEEE(b[1024:][:128*n]))
	clear(h[16:20])
	le.PutUint32(h[16:], crc32.ChecksumIEEE(h))
	return b
}

// lvmText puts another text into the metadata area of a physical volume.
func lvmText(name, text, says string) input {
	return input{name: name, says: says, make: func(_ *testing.T, b []byte) []byte {
		sum := func(b []byte) uint32 { return ^crc32.Update(^uint32(0xf597a6cf), crc32.IEEETable, b) }
		h := b[4096:][:512]
		le.PutUint64(h[40:], 512)
		le.PutUint64(h[48:], uint64(copy(b[4608:], text)))
		le.PutUint32(h[56:], sum([]byte(text)))
		le.PutUint32(h, sum(h[4:]))
		return b
	}}
}

// configVolume has the same content under every name that ends in .cfg.
type configVolume []byte

func (configVolume) Name() string                  { return "hd0" }
func (configVolume) UUID() string                  { return "" }
func (configVolume) Label() string                 { return "" }
func (configVolume) List(string) ([]string, error) { return nil, fs.ErrNotExist }

func (v configVolume) Open(path string) (image.File, error) {
	if !strings.HasSuffix(path, ".cfg") {
		return nil, fs.ErrNotExist
	}
	return bytes.NewReader(v), nil
}

func kernelWithSegments(_ *testing.T, n int) []byte {
	const base = 16 * mib
	return boottest.ELF64(base, append(
		slices.Repeat([]boottest.Segment{{Type: elf.PT_NOTE, Data: boottest.Note("other", 1, same(2*kib))}}, n-2),
		boottest.Segment{Type: elf.PT_LOAD, Vaddr: base, Paddr: base, Data: same(100)},
		boottest.Segment{Type: elf.PT_NOTE, Data: boottest.Note("Xen", 18, le.AppendUint32(nil, base))})...)
}

func guestReaders() []reader {
	repeat := strings.Repeat
	padded := func(config string) func(int) string {
		return func(n int) string { return config + repeat("#", n-len(config)) }
	}
	return []reader{
		{
			name: "partition table", packages: []string{"storage/part"}, sound: gpt, fixed: 4 * mib,
			read: onDisk(func(d block.Disk) error {
				_, err := part.Read(d)
				return err
			}),
			inputs: around("entries", limits.GPTEntries/128, gptWithEntries, "8193 entries"),
		},
		{
			name: "LVM", packages: []string{"storage/lvm"}, fixed: 24 * mib,
			sound: func(t *testing.T) []byte { return gunzip(t, "../../storage/lvm/testdata/linear.img.gz")[:mib] },
			read: onDisk(func(d block.Disk) error {
				_, err := lvm.Open(d)
				return err
			}),
			inputs: []input{
				lvmText("deep", repeat("a{", 400_000), "too many"),
				lvmText("wide", numbered("a%d{}", limits.LVMNodes+1), "too many"),
				lvmText("a long list", "a=["+repeat("1,", 400_000), "too many"),
				lvmText("a long name", repeat("a", 900*kib), "a long one"),
			},
		},
		{
			name: "ext4", packages: []string{"storage/ext4"}, fixed: 8 * mib,
			sound: func(t *testing.T) []byte { return disktest.Ext4(t, "2M", map[string]string{"kernel": "k"}) },
			read: onDisk(func(d block.Disk) error {
				f, err := ext4.Open(d, new(ext4.Budget))
				if err == nil {
					_, err = f.Open("kernel")
				}
				return err
			}),
			inputs: []input{
				{name: "a directory of 4 GiB", says: "the limit is", make: func(_ *testing.T, b []byte) []byte {
					size := 1024 << le.Uint32(b[1024+0x18:])
					table := int(le.Uint32(b[max(2048, size)+8:])) * size
					le.PutUint32(b[table+int(le.Uint16(b[1024+0x58:]))+4:], 1<<32-1) // the size of inode 2
					return b
				}},
			},
		},
		{
			name: "ISO 9660", packages: []string{"storage/iso9660"}, fixed: 2 * mib,
			sound: func(*testing.T) []byte { return iso9660.Make("x", []iso9660.File{{Name: "a", Data: same(1)}}) },
			read: onDisk(func(d block.Disk) error {
				_, _, err := iso9660.Find(d, "A")
				return err
			}),
			inputs: []input{{name: "a directory of 2 GiB", says: "a folder of", make: func(_ *testing.T, b []byte) []byte {
				le.PutUint32(b[16*2048+156+10:], 2*limits.GiB)
				return b
			}}},
		},
		{
			name: "FAT", packages: []string{"storage/medium"}, fixed: 20 * mib,
			sound: func(*testing.T) []byte { return []byte{12: 2, 13: 1, 14: 1, 16: 1, 20: 100, 36: 1, 44: 2, 1535: 0} },
			read: func(_ *testing.T, file []byte, _ int64) (int64, error) {
				medium.IsFATBoot(bytes.NewReader(file))
				return 0, nil
			},
			inputs: []input{{name: "an endless directory of 64 KiB clusters", make: func(_ *testing.T, b []byte) []byte {
				b[13], b[512+2*4] = 128, 2
				return b
			}}},
		},
		{
			name: "GRUB", packages: []string{"boot/loader/grub"}, fixed: 64 * mib,
			sound: func(*testing.T) []byte { return []byte("linux /k\n") },
			read: func(_ *testing.T, file []byte, _ int64) (int64, error) {
				v := configVolume(file)
				_, err := grub.Choose(loader.Ref{Volume: v, Path: "/grub.cfg"}, []loader.Volume{v}, &grub.Saved{})
				return 0, err
			},
			inputs: append(aroundText("length", limits.BootConfig, padded("linux /k\n"), "the limit is"),
				text("wide", func() string { return repeat("a;", 400_000) }, "100000 words"),
				text("deep", func() string { return repeat("if a; then ", 10_000) }, "."),
				text("a long command", func() string { return repeat("\x01", 500*kib) }, "."),
				text("a long kernel", func() string { return "linux (" + repeat("\x01", 500*kib) }, either),
				text("a loop", func() string { return "while true; do a=$a$a.; done" }, "does not end"),
				text("its own source", func() string { return "source /a.cfg; source /a.cfg" }, ".")),
		},
		{
			name: "extlinux", packages: []string{"boot/loader/extlinux"}, fixed: 32 * mib,
			sound: func(*testing.T) []byte { return []byte("LABEL a\nLINUX k\n") },
			read: func(_ *testing.T, file []byte, _ int64) (int64, error) {
				_, err := extlinux.Choose(loader.Ref{Volume: configVolume(file), Path: "/a.cfg"})
				return 0, err
			},
			inputs: append(aroundText("length", limits.ExtlinuxConfig, padded("LABEL a\nLINUX k\n"), "the limit is"),
				text("wide", func() string { return "LABEL a\nLINUX k\nINITRD " + repeat(",", 60*kib) }, either),
				text("many entries", func() string { return repeat("LABEL\n", 10_000) }, "no entry")),
		},
		{
			name: "kernel", packages: []string{"boot", "boot/image", "boot/linux", "boot/multiboot", "boot/pvh"}, fixed: 4 * mib, perByte: 6,
			sound: func(*testing.T) []byte { return boottest.BzImage{Code: same(600)}.Bytes() },
			read: func(t *testing.T, file []byte, _ int64) (int64, error) {
				l, err := layout.New(64 * mib)
				require.NoError(t, err)
				_, err = boot.Load(boottest.NewMemory(l), l, boot.Bytes(file), nil, "")
				return 0, err
			},
			inputs: around("segments", limits.ELFSegments, kernelWithSegments, "129"),
		},
	}
}
