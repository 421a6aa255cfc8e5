package sgproxy

import (
	"os"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
)

func sysfs(t *testing.T, files fstest.MapFS) string {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, files))
	return dir
}

func TestScanHosts(t *testing.T) {
	want := map[string]string{
		"scsi_host/host0/scan": "", "scsi_host/host1/scan": "- - -", "scsi_host/host2/scan": "- - -",
		"scsi_device/1:0:0:0/device/delete": "1", "scsi_device/1:0:0:1/device/delete": "",
	}
	files := fstest.MapFS{
		"fc_host/host1/uevent": {}, "sas_host/host2/uevent": {},
		"scsi_device/1:0:0:0/device/inquiry": {Data: []byte{0x20}}, "scsi_device/1:0:0:1/device/inquiry": {Data: []byte{0}},
	}
	for name := range want {
		files[name] = &fstest.MapFile{}
	}
	class := sysfs(t, files)
	scanHosts(class, t.Errorf)
	for name, text := range want {
		require.Equal(t, text, attribute(class, name), name)
	}
}

func TestDriverTimeout(t *testing.T) {
	for text, want := range map[string]uint32{"": 0, "30\n": 0, "180\n": 180_000} {
		require.Equal(t, want, driverTimeout(sysfs(t, fstest.MapFS{"timeout": {Data: []byte(text)}})), text)
	}
}
