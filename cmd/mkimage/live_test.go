package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/entry"
	"ringo/boot/unpack"
)

// A running Ringo unpacks an image by its description, with other code than the image's own.
func TestALiveUpdateUnpacksBothFormats(t *testing.T) {
	code, data := repetitive(8<<10), repetitive(256<<10)
	elfFile, image := filepath.Join(t.TempDir(), "elf"), filepath.Join(t.TempDir(), "image")
	require.NoError(t, os.WriteFile(elfFile, makeELF(t, imageVirt,
		load{virt: imageVirt, data: code, flags: rx},
		load{virt: dataVirt, data: data, memsz: uint64(len(data)) + bssBytes, flags: rw}), 0o644))
	for format, pack := range map[entry.Format]func(*entry.Payload) error{entry.LZ4: packLZ4, entry.LZMA: packLZMA} {
		require.NoError(t, makeImage(image, elfFile, pack))
		file, err := os.ReadFile(image)
		require.NoError(t, err)
		m, err := unpack.Parse(file, liveRoom)
		require.NoError(t, err)
		require.EqualValues(t, format, m.Format)
		require.NotZero(t, m.Packed)
		memory := make([]byte, m.Size)
		require.NoError(t, m.Unpack(memory))
		require.True(t, bytes.HasPrefix(memory[m.Head:], code))
		require.True(t, bytes.HasPrefix(memory[m.Head+dataVirt-imageVirt:], data))

		_, err = unpack.Parse(file, int(m.Size)-1)
		require.ErrorContains(t, err, "MiB of memory")
		_, err = unpack.Parse(file[:len(file)/2], liveRoom)
		require.Error(t, err)
		_, err = unpack.Parse(bytes.Replace(file, []byte(entry.DescriptionMagic), make([]byte, 8), 1), liveRoom)
		require.ErrorIs(t, err, unpack.ErrTooOld)
	}
}

func TestAReleaseMustFitTheRoomOfALiveUpdate(t *testing.T) {
	elfFile, image := filepath.Join(t.TempDir(), "elf"), filepath.Join(t.TempDir(), "image")
	require.NoError(t, os.WriteFile(elfFile, makeELF(t, imageVirt,
		load{virt: imageVirt, data: repetitive(8 << 10), flags: rx},
		load{virt: dataVirt, data: repetitive(256 << 10), memsz: liveRoom, flags: rw}), 0o644))
	require.ErrorContains(t, makeImage(image, elfFile, packLZMA), "no node can be updated live")
	require.NoFileExists(t, image)
	require.NoError(t, makeImage(image, elfFile, packLZ4), "a development image only gets a warning")
}
