package mediumtest

import (
	"bytes"
	"encoding/binary"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// SlotSize is the room for an image.
const SlotSize = 64 << 10

// Image is an image of this release, with at least n bytes. It has a place for boot options, without which a node would
// take it for one of 0.4.
func Image(fill byte, n int) []byte {
	const optionsAt, optionsSize = 512 + 0x2e00, 512
	b := EarlierImage(fill, max(n, optionsAt+optionsSize))
	clear(b[optionsAt:][:optionsSize])
	copy(b[optionsAt:], "RINGOOPT")
	return b
}

// EarlierImage is an image as release 0.4 has built them.
func EarlierImage(fill byte, n int) []byte {
	b := bytes.Repeat([]byte{fill}, n)
	clear(b[0x1f1:0x26c])
	binary.LittleEndian.PutUint32(b[0x1f4:], uint32(n-512)/16)
	copy(b[0x202:], "HdrS")
	copy(b[0x20E:], []byte{0x00, 0x02})
	copy(b[0x400:], "Ringo")
	return b
}

// Disk is a disk to boot from, as another program has made it.
func Disk(t *testing.T) []byte { return DiskWith(t, "boot/other", "other") }

// DiskWith makes a boot disk like Disk, with one more file.
func DiskWith(t *testing.T, path, content string) []byte {
	if _, err := exec.LookPath("xorriso"); err != nil {
		if os.Getenv("RINGO_REQUIRE_QEMU") != "" {
			t.Fatal("xorriso is not installed; scripts/install.sh brings it")
		}
		t.Skip("xorriso is not installed")
	}
	const head = "# GRUB Environment Block\n"
	dir := t.TempDir()
	tree := filepath.Join(dir, "tree")
	require.NoError(t, os.MkdirAll(filepath.Join(tree, "boot/grub"), 0o700))
	for name, data := range map[string]string{
		"boot/ringo_a": strings.Repeat("a", SlotSize), "boot/ringo_b": strings.Repeat("b", SlotSize), path: content,
		"boot/grub/grubenv": head + strings.Repeat("#", 1024-len(head)),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(tree, name), []byte(data), 0o600))
	}
	file := filepath.Join(dir, "iso")
	out, err := exec.Command("xorriso", "-as", "mkisofs", "-r", "-o", file, tree).CombinedOutput()
	require.NoError(t, err, "%s", out)
	data, err := os.ReadFile(file)
	require.NoError(t, err)
	return append(data, make([]byte, -len(data)&4095)...)
}
