package diskboot

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/image"
	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/part"
	"ringo/storage/ram"
)

const mib = 1 << 20

// filled makes a file system of 4 MiB.
func filled(t *testing.T, files map[string]string, options ...string) []byte {
	t.Helper()
	return disktest.Ext4(t, "4M", files, options...)
}

// partitioned puts contents of at most 4 MiB into partitions with these numbers.
func partitioned(t *testing.T, contents map[int][]byte) []byte {
	t.Helper()
	data := make([]byte, (2+4*len(contents))*mib)
	d := ram.NewBytes(data, false)
	table, at := &part.Table{ID: part.NewGUID()}, uint64(mib)
	for number := range 20 {
		if c, ok := contents[number]; ok {
			copy(data[at:], c)
			table.Partitions = append(table.Partitions, part.Partition{
				Number: number, Type: part.LinuxData, ID: part.NewGUID(), Start: at, Size: 4 * mib,
			})
			at += 4 * mib
		}
	}
	require.NoError(t, part.Write(d, table))
	return data
}

func text(t *testing.T, f image.File) string {
	t.Helper()
	b, err := io.ReadAll(io.NewSectionReader(f, 0, f.Size()))
	require.NoError(t, err)
	return string(b)
}

const menu = `
menuentry Linux {
	search --set=root --fs-uuid UUID
	linux /vmlinuz root=/dev/vda1 console=ttyS0
	initrd /early /initrd.img
}`

func TestFind(t *testing.T) {
	const uuid = "00112233-4455-6677-8899-aabbccddeeff"
	config := strings.ReplaceAll(menu, "UUID", uuid)
	all := map[string]string{"boot/grub/grub.cfg": config, "vmlinuz": "kernel", "early": "early", "initrd.img": "late"}
	boot := map[string]string{"grub/grub.cfg": config, "vmlinuz": "kernel", "early": "early", "initrd.img": "late"}
	stale := map[string]string{"boot/grub/grub.cfg": "menuentry old { linux /old; }", "old": "x"}
	const alpine = "DEFAULT menu.c32\nLABEL virt\nMENU LABEL Linux\nLINUX /vmlinuz\nINITRD /early,/initrd.img\nAPPEND root=/dev/vda1 console=ttyS0\n"
	for name, c := range map[string]struct {
		disk  []byte
		where string
	}{
		"extlinux":      {partitioned(t, map[int][]byte{2: filled(t, map[string]string{"boot/extlinux.conf": alpine, "vmlinuz": "kernel", "early": "early", "initrd.img": "late"})}), "partition 2"},
		"whole disk":    {filled(t, all, "-U", uuid), "the whole disk"},
		"one partition": {partitioned(t, map[int][]byte{1: filled(t, all, "-U", uuid), 14: nil, 15: nil}), "partition 1"},
		"boot apart":    {partitioned(t, map[int][]byte{1: filled(t, stale), 16: filled(t, boot, "-U", uuid)}), "partition 16"},
		"other files":   {partitioned(t, map[int][]byte{2: filled(t, map[string]string{"grub2/grub.cfg": config}), 3: filled(t, all, "-U", uuid)}), "partition 3"},
	} {
		t.Run(name, func(t *testing.T) {
			before := bytes.Clone(c.disk)
			k, err := Find(t.Context(), ram.NewBytes(c.disk, false), &Memory{})
			require.NoError(t, err)
			require.Equal(t, "kernel", text(t, k.Image))
			require.Equal(t, "early\x00\x00\x00late", text(t, k.Initrd))
			require.Equal(t, "BOOT_IMAGE=/vmlinuz root=/dev/vda1 console=ttyS0", k.Cmdline)
			require.Equal(t, []string{"Linux", "/vmlinuz", c.where}, []string{k.Title, k.Path, k.Where})
			require.Equal(t, before, c.disk)
			for at := range 12 {
				b := make([]byte, 3)
				n, _ := k.Initrd.ReadAt(b, int64(at))
				require.Equal(t, "early\x00\x00\x00late"[at:min(12, at+3)], string(b[:n]))
			}
		})
	}
}

func TestFindsNothing(t *testing.T) {
	with := func(at int, magic string) []byte {
		b := make([]byte, mib)
		copy(b[at:], magic)
		return b
	}
	for want, disk := range map[string][]byte{
		"it has no Linux that can be started: the whole disk has nothing":                                                                                              make([]byte, mib),
		"the whole disk has a qcow2 image as its content; say format: qcow2":                                                                                           with(0, "QFI\xfb"),
		"partition 1 has XFS, which is not read, partition 2 has NTFS, as Windows has it, partition 3 has btrfs, which is not read, partition 4 has something unknown": partitioned(t, map[int][]byte{1: with(0, "XFSB"), 2: with(3, "NTFS    "), 3: with(0x10040, "_BHRfS_M"), 4: with(7, "x")}),
		"partition 1 has ext4, none has a boot configuration (/boot/grub/grub.cfg or /boot/extlinux.conf)":                                                             partitioned(t, map[int][]byte{1: filled(t, map[string]string{"data": ""})}),
		`the boot menu's entry "a \x1b[31m": "/none": there is no such file`:                                                                                           filled(t, map[string]string{"grub/grub.cfg": "menuentry 'a \x1b[31m' {\nlinux /none\n}"}),
		"partition 2: /grub/grub.cfg: the boot configuration cannot be used: its menu is empty":                                                                        partitioned(t, map[int][]byte{2: filled(t, map[string]string{"grub/grub.cfg": ""})}),
	} {
		_, err := Find(t.Context(), ram.NewBytes(disk, true), &Memory{})
		require.ErrorContains(t, err, want)
	}
}

// TestLogicalPartitions: the error names them wherever they may hold what is missing.
func TestLogicalPartitions(t *testing.T) {
	const want = "partition 2 is an extended partition, and logical partitions are not read"
	for name, primary := range map[string][]byte{
		"no primary partition": nil,
		"no configuration":     make([]byte, mib),
		"no kernel":            filled(t, map[string]string{"grub/grub.cfg": "linux (hd0,msdos5)/vmlinuz"}),
	} {
		disk := make([]byte, 6*mib)
		entry := func(i int, kind byte, start, size uint32) {
			e := disk[446+16*i:]
			e[4] = kind
			binary.LittleEndian.PutUint32(e[8:], start/512)
			binary.LittleEndian.PutUint32(e[12:], size/512)
		}
		copy(disk[510:], "\x55\xaa")
		if primary != nil {
			entry(0, 0x83, mib, 4*mib)
			copy(disk[mib:], primary)
		}
		_, err := Find(t.Context(), ram.NewBytes(disk, true), &Memory{})
		require.Error(t, err, name)
		require.NotContains(t, err.Error(), "extended", name)
		entry(1, 0x05, 5*mib, mib)
		_, err = Find(t.Context(), ram.NewBytes(disk, true), &Memory{})
		require.ErrorContains(t, err, want, name)
	}
}

// TestDisksThatFail: the error is the disk's, and somebody who has enough is not held up.
func TestDisksThatFail(t *testing.T) {
	disk := filled(t, map[string]string{"grub/grub.cfg": menu, "vmlinuz": "", "early": "", "initrd.img": ""})
	for good := 0; ; good++ {
		n := 0
		d := faulty.New(disk, faulty.Options{Fail: func(*block.Request) error {
			n++
			if n > good {
				return block.ErrMedium
			}
			return nil
		}})
		_, err := Find(t.Context(), d, &Memory{})
		if n <= good {
			require.NoError(t, err)
			require.Greater(t, good, 5)
			break
		}
		require.ErrorIs(t, err, block.ErrMedium, "after %d requests", good)
	}
	stop := errors.New("enough")
	ctx, cancel := context.WithCancelCause(t.Context())
	s := faulty.Hung(ram.NewBytes(make([]byte, mib), true))
	s.Hold(func(*block.Request) bool {
		go cancel(stop) // Abort waits until the request is held
		return true
	})
	_, err := Find(ctx, s, &Memory{})
	require.ErrorIs(t, err, block.ErrAborted)
	_, err = Find(ctx, ram.NewBytes(make([]byte, mib), true), &Memory{})
	require.ErrorIs(t, err, stop)
}
