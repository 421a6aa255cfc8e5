package initramfs

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/testkit/tier"
)

func TestLibraryPaths(t *testing.T) {
	const ldd = `	linux-vdso.so.1 (0x00007ffd)
	libz.so.1 => /lib/x86_64-linux-gnu/libz.so.1 (0x00007f65)
	libgone.so => not found
	/lib64/ld-linux-x86-64.so.2 (0x00007f66)
`
	require.Equal(t, []string{"/lib/x86_64-linux-gnu/libz.so.1", "/lib64/ld-linux-x86-64.so.2"}, libraryPaths(ldd))
}

func TestFoldersComeFirst(t *testing.T) {
	var names []string
	for _, r := range withFolders(map[string][]byte{"a/b/c": nil, "a/d": nil, "init": nil, "dev/x": nil}) {
		names = append(names, r.Name)
	}
	require.Equal(t, []string{"a", "a/b", "a/b/c", "a/d", "dev/x", "init"}, names)
}

func TestPeerImage(t *testing.T) {
	tier.DependsOn(t, guestSources...)
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	if _, err := exec.LookPath(peerQEMU); err != nil && os.Getenv("RINGO_REQUIRE_QEMU") != "1" {
		t.Skip("needs " + peerQEMU)
	}
	data, err := Peer(context.Background(), root, map[string][]byte{"jobs.json": []byte("[]")})
	if errors.Is(err, os.ErrNotExist) && os.Getenv("RINGO_REQUIRE_QEMU") != "1" {
		t.Skip(err)
	}
	require.NoError(t, err)
	files := records(t, data)
	for _, name := range []string{"init", "jobs.json", "usr", "usr/bin", "usr/bin/qemu-system-x86_64", "modules/kvm-amd.ko", "usr/share/qemu/pvh.bin"} {
		require.Contains(t, files, name)
	}
}
