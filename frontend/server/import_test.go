package server_test

import (
	"bytes"
	"compress/flate"
	"compress/gzip"
	"encoding/binary"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/storage/iso9660"
)

func gzipped(t *testing.T, content []byte) []byte {
	var b bytes.Buffer
	w := gzip.NewWriter(&b)
	_, err := w.Write(content)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	return b.Bytes()
}

// deflated is a qcow2 image of one compressed cluster, with which the file ends.
func deflated(t *testing.T, cluster []byte) []byte {
	const size = 64 << 10
	b := bytes.NewBuffer(make([]byte, 4*size)) // header, refcount table, L1 table, L2 table
	w, err := flate.NewWriter(b, flate.BestSpeed)
	require.NoError(t, err)
	_, err = w.Write(cluster)
	require.NoError(t, err)
	require.NoError(t, w.Close())
	file := b.Bytes()
	copy(file, "QFI\xfb\x00\x00\x00\x02")
	for at, n := range map[int]uint32{20: 16, 28: size, 36: 1, 44: 2 * size, 52: size, 56: 1, 2*size + 4: 3 * size} {
		binary.BigEndian.PutUint32(file[at:], n)
	}
	binary.BigEndian.PutUint64(file[3*size:], 1<<62|uint64(len(file)-4*size-1)/512<<54|4*size)
	return file
}

func TestUploadsAreWholeOrRefused(t *testing.T) {
	c := newSite(t).As("ann")
	upload := func(file []byte, format string) error {
		return c.UploadAs(t.Context(), "main/x", format, bytes.NewReader(file), int64(len(file)), nil)
	}
	cluster := noise(t, 64<<10)
	whole := deflated(t, cluster)
	fixedVHD := append(append(noise(t, mib), "conectix"...), make([]byte, 504)...)
	cutISO := iso9660.Make("label", []iso9660.File{{Name: "a", Data: cluster}})[:64<<10]
	for _, x := range []struct {
		file []byte
		says string
	}{
		{whole[:100], "incomplete"}, {whole[:3<<16+8], "incomplete"}, {whole[:len(whole)-30000], "incomplete"}, {whole[:len(whole)-20], "incomplete"},
		{append([]byte("KDMV"), make([]byte, 4*mib)...), "VMDK image of version 0"},
		{[]byte("QED\x00"), "qemu-img convert -f qed"},
		{cutISO, "its ISO 9660 volume descriptor describes"},
		{fixedVHD, "checksum of the VHD footer"},
		{gzipped(t, cluster)[:50000], "ends within its gzip stream"},
		{gzipped(t, whole)[:50000], "ends within its gzip stream"},
		{gzipped(t, whole[:len(whole)-20]), "incomplete"},
		{gzipped(t, cutISO), "its ISO 9660 volume descriptor describes"},
		{[]byte("<html>Not found"), "--format raw"},
	} {
		err := upload(x.file, "")
		refused(t, http.StatusUnprocessableEntity, err)
		require.ErrorContains(t, err, x.says)
		require.NotContains(t, err.Error(), "no such upload")
		eventually(t, "the upload is over", func() bool {
			all, err := client.Get[[]v1.Upload](t.Context(), c, "/v1/uploads")
			return err == nil && len(all) == 0
		})
		require.Empty(t, fetch[[]v1.Volume](t, c, "/v1/volumes"))
	}

	initrd := gzipped(t, append([]byte("070701"), noise(t, 2*mib)...))
	for _, x := range []struct {
		file, want []byte
		format     string
	}{{whole, cluster, ""}, {gzipped(t, whole), cluster, ""}, {gzipped(t, cluster), cluster, ""}, {initrd, initrd, v1.FormatAuto}, {fixedVHD, fixedVHD, v1.FormatRaw}, {whole, whole, v1.FormatRaw}, {cutISO, cutISO, v1.FormatRaw}} {
		require.NoError(t, upload(x.file, x.format))
		require.True(t, bytes.HasPrefix(content(t, c, "main/x"), x.want))
		require.NoError(t, c.Do(t.Context(), http.MethodDelete, "/v1/volumes/main/x", client.Any, nil, nil))
	}
	refused(t, http.StatusUnprocessableEntity, upload(whole, "vmdk"))
}

// TestImageOfAnotherSectorSize: the pool has sectors of 512 bytes.
func TestImageOfAnotherSectorSize(t *testing.T) {
	c := newSite(t).As("ann")
	disk := make([]byte, 64<<10)
	copy(disk[4096:], "EFI PART")
	for name, file := range map[string][]byte{"main/raw": disk, "main/gzip": gzipped(t, disk), "main/qcow2": deflated(t, disk)} {
		err := c.Upload(t.Context(), name, bytes.NewReader(file), int64(len(file)), nil)
		refused(t, http.StatusUnprocessableEntity, err)
		require.ErrorContains(t, err, "sectors of 4096 bytes")
	}
	require.NoError(t, c.UploadAs(t.Context(), "main/x", v1.FormatRaw, bytes.NewReader(disk), int64(len(disk)), nil))
}
