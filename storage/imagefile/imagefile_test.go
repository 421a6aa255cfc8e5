package imagefile

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"
	"github.com/ulikunitz/xz"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/internal/limits"
	"ringo/storage/qcow2"
	"ringo/testkit/alloctest"
	"ringo/testkit/tier"
)

// judge gives the verdict on a file for a volume. A Stream must leave a file that is accepted as it
// is, and must not take one that is refused for a raw disk.
func judge(t *testing.T, file []byte) error {
	t.Helper()
	verdict := CheckVolume(bytes.NewReader(file), uint64(len(file)))
	got, format, err := streamed(file, nil)
	if verdict == nil {
		require.NoError(t, err)
	}
	if err == nil && (verdict == nil || format == "") {
		require.Equal(t, verdict == nil, bytes.Equal(file, got))
	}
	return verdict
}

func requireRefused(t *testing.T, file []byte, words ...string) {
	t.Helper()
	err := judge(t, file)
	require.ErrorIs(t, err, ErrFormat, words)
	for _, w := range words {
		require.ErrorContains(t, err, w)
	}
	require.Equal(t, err, CheckDisk(bytes.NewReader(file), uint64(len(file)), qcow2.CheckOptions{}))
}

func noise(n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{}).Read(b)
	return b
}

// TestImagesOfQEMU also runs the command that each refusal names.
func TestImagesOfQEMU(t *testing.T) {
	if _, err := exec.LookPath("qemu-img"); err != nil {
		tier.Missing(t, "qemu-img is not installed")
	}
	dir := t.TempDir()
	run := func(command, result string) []byte {
		words := strings.Fields(command)
		c := exec.Command(words[0], words[1:]...)
		c.Dir = dir
		out, err := c.CombinedOutput()
		require.NoError(t, err, "%s: %s", command, out)
		file, err := os.ReadFile(filepath.Join(dir, result))
		require.NoError(t, err)
		return file
	}
	for options, name := range map[string]string{
		"vmdk": "VMDK", "vmdk -o subformat=streamOptimized": "VMDK", "vmdk -o subformat=monolithicFlat": "descriptor of a VMDK",
		"vpc": "VHD ", "vpc -o subformat=fixed": "VHD ", "vhdx": "VHDX", "vdi": "VDI", "qed": "QED", "qcow": "version 1", "parallels": "Parallels",
	} {
		file := run("qemu-img create -f "+options+" FILE 1M", "FILE")
		requireRefused(t, file, name)
		_, command, _ := strings.Cut(judge(t, file).Error(), "with: ")
		require.NoError(t, judge(t, run(command, "disk.qcow2")))
	}
}

func written(t *testing.T, content []byte, writer func(io.Writer) (io.WriteCloser, error)) []byte {
	var b bytes.Buffer
	w, err := writer(&b)
	require.NoError(t, err)
	_, err = w.Write(content)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return b.Bytes()
}

func TestCompressed(t *testing.T) {
	toZstd := func(w io.Writer) (io.WriteCloser, error) {
		return zstd.NewWriter(w, zstd.WithEncoderLevel(zstd.SpeedFastest))
	}
	rest := append(bytes.Repeat([]byte("usr/bin/sh "), 20000), noise(20000)...)
	for _, c := range []struct {
		name   string
		writer func(io.Writer) (io.WriteCloser, error)
	}{
		{"gzip", func(w io.Writer) (io.WriteCloser, error) { return gzip.NewWriter(w), nil }},
		{"xz", func(w io.Writer) (io.WriteCloser, error) { return xz.WriterConfig{DictCap: 1 << 20}.NewWriter(w) }},
		{"zstd", toZstd},
		{"zstd", func(w io.Writer) (io.WriteCloser, error) { // as pzstd
			_, _ = io.WriteString(w, "\x50\x2a\x4d\x18\x04\x00\x00\x00size")
			return toZstd(w)
		}},
	} {
		for _, start := range []string{"\x00\x00\x00\x00", "QFI\xfb"} {
			requireRefused(t, written(t, append([]byte(start), rest...), c.writer), c.name+" -dc")
		}
		for _, boot := range [][]byte{[]byte("070701"), append([]byte("070701"), rest...), append([]byte("\x7fELF"), rest...), append(make([]byte, 0x202), "HdrS"...)} {
			file := written(t, boot, c.writer)
			require.NoError(t, judge(t, file), c.name)
			require.ErrorIs(t, CheckDisk(bytes.NewReader(file), uint64(len(file)), qcow2.CheckOptions{}), ErrFormat, "it is no disk")
		}
	}
}

// TestFilesOfTheCompressors reads a cpio archive and a disk of zeroes as gzip -9, bzip2 -9, xz -9
// and zstd --long=27 write them. The last two ask for dictionaries of 64 and 128 MiB.
func TestFilesOfTheCompressors(t *testing.T) {
	for ending, name := range map[string]string{"gz": "gzip", "bz2": "bzip2", "xz": "xz", "zst": "zstd"} {
		initrd, err := os.ReadFile("testdata/initrd." + ending)
		require.NoError(t, err)
		require.NoError(t, judge(t, initrd), name)
		for n := 1; n < len(initrd); n += 1 + n/4 {
			_ = judge(t, initrd[:n])
		}
		disk, err := os.ReadFile("testdata/disk." + ending)
		require.NoError(t, err)
		requireRefused(t, disk, name+" -dc")
	}
}

func TestArchivesAndPages(t *testing.T) {
	archive := func(member string, f tar.Format) []byte {
		return written(t, nil, func(w io.Writer) (io.WriteCloser, error) {
			a := tar.NewWriter(w)
			return a, a.WriteHeader(&tar.Header{Name: member, Format: f})
		})
	}
	requireRefused(t, archive("web.ovf", tar.FormatUSTAR), "OVA", "tar -xf")
	suggested, _ := errcode.AttachedRemedy(judge(t, archive("web.ovf", tar.FormatUSTAR)))
	require.Equal(t, remedy.ImportAppliance, suggested)
	requireRefused(t, archive("disk.raw", tar.FormatGNU), "tar archive")
	var b bytes.Buffer
	z := zip.NewWriter(&b)
	_, err := z.Create("disk.img")
	require.NoError(t, err)
	require.NoError(t, z.Close())
	requireRefused(t, b.Bytes(), "unzip")
	requireRefused(t, []byte("<!DOCTYPE html><title>Not found</title>\n"), "HTML")
	requireRefused(t, []byte("\ufeff\r\n<HTML><BODY>403"), "HTML")
	requireRefused(t, []byte(`<?xml version="1.0"?><Error><Code>NoSuchKey</Code></Error>`), "XML")
}

func TestRawFiles(t *testing.T) {
	iso := append(make([]byte, 32768), "\x01CD001\x01"...)
	for _, file := range [][]byte{{1}, []byte("<"), []byte("BZh"), make([]byte, 512), noise(3*headSize + 77), iso, []byte("070701"), []byte("\x7fELF")} {
		require.NoError(t, judge(t, file))
	}
}

func TestSectorSizes(t *testing.T) {
	const size = 64 << 20
	mbr := func(kind byte, first, count uint32) []byte {
		b := make([]byte, headSize)
		b[446+4], b[510], b[511] = kind, 0x55, 0xaa
		binary.LittleEndian.PutUint32(b[446+8:], first)
		binary.LittleEndian.PutUint32(b[446+12:], count)
		return b
	}
	gpt := func(sector uint32) []byte {
		b := mbr(0xee, 1, size/sector-1)
		copy(b[sector:], "EFI PART")
		return b
	}
	for name, c := range map[string]struct {
		head    []byte
		refused uint32
	}{
		"GPT of 512": {gpt(512), 4096}, "GPT of 4096": {gpt(4096), 512},
		"MBR of 512": {mbr(0x83, 2048, size/512-2048), 4096}, "MBR of 4096": {mbr(0x83, 256, size/4096-256), 0},
		"no partitions": {mbr(0, 0, 0), 0}, "no table": {noise(headSize), 0},
	} {
		for _, sector := range []uint32{512, 4096} {
			err := CheckSector(bytes.NewReader(c.head), size, sector)
			_, early := NewStream(bytes.NewReader(c.head), size, sector, nil)
			require.Equal(t, err, early)
			if sector == c.refused {
				require.ErrorIs(t, err, ErrSector, name)
			} else {
				require.NoError(t, err, "%s on %d", name, sector)
			}
		}
	}
}

func FuzzCheck(f *testing.F) {
	names, err := filepath.Glob("testdata/*.*")
	require.NoError(f, err)
	for _, name := range names {
		file, err := os.ReadFile(name)
		require.NoError(f, err)
		f.Add(file)
	}
	f.Fuzz(func(t *testing.T, file []byte) {
		defer alloctest.Watch(t, 2*limits.DecompressionWindow+128<<20+1000*len(file))()
		if !isQcow2(file) && checkSector(file, uint64(len(file)), 512) == nil {
			_ = judge(t, file)
		}
	})
}
