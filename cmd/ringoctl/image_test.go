package main

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/server/servertest"
)

func TestUploadOfAForeignFormat(t *testing.T) {
	at(t, servertest.New(t), "ann")
	file := filepath.Join(t.TempDir(), "disk.img")
	require.NoError(t, os.WriteFile(file, []byte("vhdxfile"), 0o600))
	code, _, errOut := call("volume", "upload", file)
	require.Equal(t, exitFailed, code)
	require.Regexp(t, `disk.img: .* VHDX .*qemu-img convert -f vhdx .*--format raw`, errOut)
	require.Equal(t, exitUsage, first(call("volume", "upload", "--format", "vhdx", file)))
	require.Equal(t, "main/disk\n", ok(t, "volume", "upload", "--format", "raw", file))
	ok(t, "volume", "import", "--format", "raw", "main/talk", "talk")
	for _, name := range []string{"ringo.yaml", "/ringo.yaml", "./ringo.yaml", "ringo.keys"} {
		require.Equal(t, exitAbsent, first(call("volume", "import", "--format", "raw", "main/secret", name)), name)
	}
}

func TestBundleWithAForeignImage(t *testing.T) {
	const config = "vms:\n- name: demo\n  memory: 256M\n  disks:\n  - ram: 1M\n  - image: disk\n"
	for content, says := range map[string]string{"KDMV": "VMDK.*format: raw", "QFI\xfb\x00\x00\x00\x03": "incomplete"} {
		dir := t.TempDir()
		out := filepath.Join(dir, "out")
		write := func(name string, data []byte) {
			require.NoError(t, os.WriteFile(filepath.Join(dir, name), data, 0o600))
		}
		write("disk", []byte(content))
		write("ringo.yaml", []byte(config))
		var archive bytes.Buffer
		require.NoError(t, bundle.Write(&archive, []bundle.File{{Name: "ringo.yaml", Data: []byte(config)}, {Name: "disk", Data: []byte(content)}}))
		write("old", archive.Bytes())
		for _, args := range [][]string{{"bundle", "make", "-o", out, dir}, {"bundle", "check", filepath.Join(dir, "old")}} {
			code, _, errOut := call(args...)
			require.Equal(t, exitFailed, code)
			require.Regexp(t, `ringo.yaml:4: vms\[0\].disks\[1\].image: .*`+says, errOut)
		}
		write("ringo.yaml", []byte(config+"    format: raw\n"))
		ok(t, "bundle", "make", "-o", out, dir)
		ok(t, "bundle", "check", out)
	}
}
