package readertest

import (
	"bytes"
	"compress/flate"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"
	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/boot/driverpack"
	"ringo/control/backup"
	"ringo/ctl/workstation"
	"ringo/internal/limits"
	"ringo/machine/nvram"
	"ringo/snapshot"
	"ringo/storage/block"
	"ringo/storage/checkpoint"
	"ringo/storage/ram"
)

func manifest(content string) string {
	return fmt.Sprintf(`{"version":1,"sha256":"%x","backup":%s}`, sha256.Sum256([]byte(content)), content)
}

// verifyChunk verifies a backup in a folder where the file is the only page of the disk's index.
func verifyChunk(t *testing.T, file []byte, _ int64) (int64, error) {
	dir, sum := t.TempDir(), backup.Sum(sha256.Sum256(emptyPage))
	f, err := backup.Open(t.Context(), dir, backup.Add, nil)
	require.NoError(t, err)
	defer f.Close()
	name := filepath.Join(dir, fmt.Sprintf("chunks/%x/%x", sum[:1], sum[:]))
	require.NoError(t, os.MkdirAll(filepath.Dir(name), 0o700))
	require.NoError(t, os.WriteFile(name, file, 0o600))
	disk := backup.Disk{Index: slices.Repeat([]backup.Sum{sum}, 1000)}
	return 0, f.Verifier().Verify(t.Context(), &backup.Backup{VM: &backup.VM{Disks: []backup.Disk{disk}}})
}

var emptyPage = make([]byte, 128*kib)

func zstdOf(t *testing.T, content []byte) []byte {
	w, err := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(mib))
	require.NoError(t, err)
	return w.EncodeAll(content, nil)
}

func snapshotStream(t *testing.T, sections ...*snapshot.Section) []byte {
	var b bytes.Buffer
	w, err := snapshot.NewWriter(&b)
	require.NoError(t, err)
	for _, s := range sections {
		require.NoError(t, w.Section(s))
	}
	require.NoError(t, w.Close())
	return b.Bytes()
}

func readSnapshot(_ *testing.T, file []byte, _ int64) (n int64, err error) {
	r, err := snapshot.NewReader(bytes.NewReader(file))
	for err == nil {
		var s *snapshot.Section
		if s, err = r.Next(); err == io.EOF {
			return n, nil
		} else if err == nil {
			n += int64(len(s.Payload))
		}
	}
	return n, err
}

// nvramBomb has variables that inflate to 32 MiB.
func nvramBomb(t *testing.T, sound []byte) []byte {
	r, err := snapshot.NewReader(bytes.NewReader(sound))
	require.NoError(t, err)
	s, err := r.Next()
	require.NoError(t, err)
	var packed bytes.Buffer
	z, _ := flate.NewWriter(&packed, flate.BestSpeed)
	_, _ = z.Write(make([]byte, 32*mib))
	require.NoError(t, z.Close())
	e := snapshot.NewEncoder(s.Schema)
	e.Bytes("generation", make([]byte, 16))
	e.Int64("clock-offset-s", 0)
	e.Bool("clock-set", false)
	e.Bool("secure-boot", false)
	e.Bytes("variables", packed.Bytes())
	s.Payload, err = e.Payload()
	require.NoError(t, err)
	return snapshotStream(t, s)
}

func checkpointWith(t *testing.T, files int) []byte {
	about := checkpoint.About{VM: "a", Files: map[string]string{}}
	for i := range files {
		about.Files[fmt.Sprint(i)] = ""
	}
	b := make([]byte, about.Size())
	require.NoError(t, checkpoint.New(ram.NewBytes(b, false), about).Finish(nil))
	return b
}

func bundleWith(t *testing.T, files int, name func(int) string) []byte {
	var b bytes.Buffer
	require.NoError(t, bundle.Make(&b, []byte("node:\n  name: a\n"), nil))
	var records []byte
	for i := range files {
		n := name(i) + "\x00"
		records = fmt.Appendf(records, "070701%08x%08x%016x%08x%048x%08x%08x%s", i, 0o100644, 0, 1, 0, len(n), 0, n)
		records = append(records, make([]byte, -len(records)&3)...)
	}
	return append(records, b.Bytes()...)
}

func packWith(t *testing.T, kernel, ids int) []byte {
	d := driverpack.Description{Drivers: map[string][]string{"a": make([]string, ids)}}
	pack, err := driverpack.Write(d, nil, make([]byte, kernel), []byte{0}, nil)
	require.NoError(t, err)
	return pack
}

func stateReaders() []reader {
	repeat, device := strings.Repeat, snapshot.Schema{Name: "device", Version: 1}
	return []reader{
		{
			name: "driver pack", packages: []string{"boot/driverpack"}, fixed: 16 * mib, ratio: 16 << 10,
			sound: func(t *testing.T) []byte { return packWith(t, 1, 1) },
			read: func(_ *testing.T, file []byte, _ int64) (int64, error) {
				p, err := driverpack.Parse(file)
				if err != nil {
					return 0, err
				}
				return io.Copy(io.Discard, io.NewSectionReader(p.Kernel(), 0, p.Kernel().Size()))
			},
			inputs: []input{
				{name: "a kernel of zeroes", make: func(t *testing.T, _ []byte) []byte { return packWith(t, 32*mib, 1) }},
				{name: "many IDs", make: func(t *testing.T, _ []byte) []byte { return packWith(t, 1, 80_000) }},
				{name: "too many IDs", says: "manifest", make: func(t *testing.T, _ []byte) []byte { return packWith(t, 1, 90_000) }},
			},
		},
		{
			name: "backup manifest", packages: []string{"control/backup"}, fixed: 8 * mib, perByte: 120,
			sound: func(*testing.T) []byte { return []byte(manifest(`{"vm":{}}`)) },
			read: func(_ *testing.T, file []byte, _ int64) (int64, error) {
				_, err := backup.Parse("a.json", file)
				return 0, err
			},
			inputs: slices.Concat(
				aroundText("objects", limits.BackupObjects, func(n int) string {
					return manifest(`{"vm":{"disks":[` + repeat(`{"size":0},`, n-4) + `{}]}}`)
				}, "32769 objects"),
				allLong(aroundText("values", limits.BackupValues, func(n int) string {
					return manifest(`{"vm":{"omitted":[` + repeat(`"\"",`, n-3) + `""]}}`)
				}, "1000001 values")),
				[]input{
					text("wide", func() string { return manifest(`{"vm":{"disks":[` + repeat("{},", mib/3) + `{}]}}`) }, "objects"),
					text("deep", func() string { return manifest(repeat("[", mib)) }, "damaged"),
				},
			),
		},
		{
			name: "backup chunk", packages: []string{"control/backup"}, read: verifyChunk, fixed: 8 * mib,
			sound: func(t *testing.T) []byte { return zstdOf(t, emptyPage) },
			inputs: append(around("length", limits.BackupChunk, func(t *testing.T, n int) []byte {
				b := zstdOf(t, emptyPage)
				skipped := n - len(b) - 8
				return append(le.AppendUint32(le.AppendUint32(b, 0x184d2a50), uint32(skipped)), make([]byte, skipped)...)
			}, "damaged.*the limit is 1088 KiB"),
				input{name: "a gibibyte of content", says: "damaged", make: func(_ *testing.T, b []byte) []byte { return bytes.Repeat(b, 8192) }}),
		},
		{
			name: "snapshot stream", packages: []string{"snapshot"}, read: readSnapshot, fixed: mib, perByte: 200, ratio: 1,
			sound: func(t *testing.T) []byte {
				return snapshotStream(t, &snapshot.Section{Schema: device, Payload: same(100)})
			},
			inputs: []input{
				{name: "wide", make: func(t *testing.T, _ []byte) []byte {
					return snapshotStream(t, slices.Repeat([]*snapshot.Section{{Schema: device, Repeat: true}}, 5000)...)
				}},
				{name: "a section that only claims 16 MiB", says: "cut short", make: func(_ *testing.T, b []byte) []byte {
					le.PutUint32(b[bytes.Index(b, []byte("device"))-4:], snapshot.MaxPayload)
					return b
				}},
			},
		},
		{
			name: "NVRAM", packages: []string{"machine/nvram"}, fixed: 2 * mib, perByte: 4,
			sound: func(t *testing.T) []byte {
				b, err := (&nvram.Record{Variables: make([]byte, nvram.VariablesSize)}).Encode()
				require.NoError(t, err)
				return b
			},
			read: func(_ *testing.T, file []byte, _ int64) (int64, error) {
				_, err := nvram.Decode(file)
				return 0, err
			},
			inputs: []input{{name: "variables of 32 MiB", make: nvramBomb, says: either}},
		},
		{
			name: "checkpoint", packages: []string{"storage/checkpoint"}, fixed: 32 * mib,
			sound: func(t *testing.T) []byte { return checkpointWith(t, 1)[:mib] },
			read: func(_ *testing.T, file []byte, _ int64) (int64, error) {
				_, err := checkpoint.Open(largeDisk{ram.NewBytes(file[:len(file)&^511], true)})
				return 0, err
			},
			inputs: []input{{name: "wide", make: func(t *testing.T, _ []byte) []byte { return checkpointWith(t, 80_000)[:mib] }}},
		},
		{
			name: "bundle", packages: []string{"api/bundle", "ctl/workstation"}, fixed: 8 * mib, perByte: 8,
			sound: func(t *testing.T) []byte { return bundleWith(t, 0, nil) },
			read: func(t *testing.T, file []byte, _ int64) (int64, error) {
				name := filepath.Join(t.TempDir(), "bundle")
				require.NoError(t, os.WriteFile(name, file, 0o600))
				_, err := workstation.ReadBundle(name)
				return 0, err
			},
			inputs: append(around("files", limits.BundleEntries, func(t *testing.T, n int) []byte {
				return bundleWith(t, n-1, func(i int) string { return fmt.Sprint(i) })
			}, "more than 4096 files"),
				input{name: "a long name twice", says: "twice", make: func(t *testing.T, _ []byte) []byte {
					return bundleWith(t, 2, func(int) string { return repeat("\x01", 4000) })
				}}),
		},
	}
}

// largeDisk is the beginning of a disk of 1 GiB.
type largeDisk struct{ block.Disk }

func (d largeDisk) Info() block.Info {
	i := d.Disk.Info()
	i.Size = limits.GiB
	return i
}
