package ext4_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/ext4"
	"ringo/storage/ram"
)

// change returns the blocks by which two images of a file system differ, as debugfs writes
// them to a journal: numbers, and contents one behind the other.
func change(t *testing.T, before, after string, size int) (numbers string, content []byte) {
	a, err := os.ReadFile(before)
	require.NoError(t, err)
	b, err := os.ReadFile(after)
	require.NoError(t, err)
	var list []string
	for at := 0; at < len(a); at += size {
		if !bytes.Equal(a[at:][:size], b[at:][:size]) {
			list = append(list, fmt.Sprint(at/size))
			content = append(content, b[at:][:size]...)
		}
	}
	return strings.Join(list, ","), content
}

// TestJournal: what is only in the journal is read from there. e2fsck, which writes it to
// its place, must then lead to the same, and the disk must not have changed before.
func TestJournal(t *testing.T) {
	folder := t.TempDir()
	for _, name := range []string{"old", "kept"} {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), bytes.Repeat([]byte(name), 3000), 0o600))
	}
	// A file of blocks that look like journal blocks.
	magic := bytes.Repeat([]byte{0xC0, 0x3B, 0x39, 0x98, 0, 0, 0, 2}, 2048)
	for name, options := range map[string][]string{
		"plain":    {"-b", "1024", "-O", "^metadata_csum,^64bit"},
		"64bit":    {"-b", "4096", "-O", "^metadata_csum,64bit"},
		"checksum": {"-b", "1024", "-O", "metadata_csum,64bit"},
	} {
		t.Run(name, func(t *testing.T) {
			size := 1024
			if options[1] == "4096" {
				size = 4096
			}
			image := format(t, folder, "24M", options...)
			after := filepath.Join(t.TempDir(), "after")
			before, err := os.ReadFile(image)
			require.NoError(t, err)
			require.NoError(t, os.WriteFile(after, before, 0o600))
			source := filepath.Join(t.TempDir(), "new")
			require.NoError(t, os.WriteFile(source, magic, 0o600))
			run(t, "debugfs", "-w", "-R", "write "+source+" new", after)
			run(t, "debugfs", "-w", "-R", "rm old", after)
			numbers, content := change(t, image, after, size)
			blocks := filepath.Join(t.TempDir(), "blocks")
			require.NoError(t, os.WriteFile(blocks, content, 0o600))

			script := filepath.Join(t.TempDir(), "script")
			sums := ""
			if name == "checksum" {
				sums = " -c"
			}
			// The first transaction also spoils a file, and the second takes that back.
			out, err := exec.Command(tool(t, "debugfs"), "-R", "blocks /kept", image).Output()
			require.NoError(t, err)
			spoilt := strings.Fields(string(out))[0]
			require.NoError(t, os.WriteFile(script, fmt.Appendf(nil, "jo%s\njw -b %s %s\njw -b %s %s\njw -r %[4]s\njc\n",
				sums, numbers, blocks, spoilt, source), 0o600))
			said := run(t, "debugfs", "-w", "-f", script, image)
			now, err := os.ReadFile(image)
			require.NoError(t, err)
			d := ram.NewBytes(bytes.Clone(now), true)
			f, err := ext4.Open(d, new(ext4.Budget))
			require.NoError(t, err, said)
			require.Equal(t, magic, read(t, f, "new"))
			require.Equal(t, bytes.Repeat([]byte("kept"), 3000), read(t, f, "kept"))
			_, err = f.Open("old")
			require.ErrorIs(t, err, ext4.ErrAbsent)

			// Without what says that the journal counts, the file is not there yet.
			ignored := bytes.Clone(now)
			ignored[1024+0x60] &^= 4
			f, err = ext4.Open(ram.NewBytes(ignored, true), new(ext4.Budget))
			require.NoError(t, err)
			_, err = f.Open("new")
			require.ErrorIs(t, err, ext4.ErrAbsent)
			require.Equal(t, bytes.Repeat([]byte("old"), 3000), read(t, f, "old"))

			_, _ = exec.Command(tool(t, "e2fsck"), "-fy", image).CombinedOutput() // 1: it has changed something
			f = open(t, image)
			require.Equal(t, magic, read(t, f, "new"))
			require.Equal(t, bytes.Repeat([]byte("kept"), 3000), read(t, f, "kept"))
		})
	}
}
