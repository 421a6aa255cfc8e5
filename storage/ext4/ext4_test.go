package ext4_test

import (
	"bytes"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/ext4"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

// tool finds a program of e2fsprogs.
func tool(t testing.TB, name string) string {
	path, err := exec.LookPath(name)
	if err != nil {
		path = "/sbin/" + name
	}
	if _, err := os.Stat(path); err != nil {
		tier.Missing(t, name+" is not installed")
	}
	return path
}

func run(t testing.TB, name string, args ...string) string {
	t.Helper()
	out, err := exec.Command(tool(t, name), args...).CombinedOutput()
	require.NoError(t, err, "%s %s\n%s", name, args, out)
	return string(out)
}

// format makes an image of a folder.
func format(t testing.TB, folder, size string, options ...string) string {
	t.Helper()
	image := filepath.Join(t.TempDir(), "image")
	args := append([]string{"-q", "-F", "-t", "ext4", "-L", "rootfs", "-U", "00112233-4455-6677-8899-aabbccddeeff", "-d", folder}, options...)
	run(t, "mke2fs", append(args, image, size)...)
	return image
}

func open(t testing.TB, image string) *ext4.FS {
	t.Helper()
	data, err := os.ReadFile(image)
	require.NoError(t, err)
	f, err := ext4.Open(ram.NewBytes(data, true), new(ext4.Budget))
	require.NoError(t, err)
	return f
}

// same checks that an image holds the given files. What one FS reads is limited, so it takes
// several.
func same(t testing.TB, image string, files map[string][]byte) {
	t.Helper()
	data, err := os.ReadFile(image)
	require.NoError(t, err)
	n := 0
	var f *ext4.FS
	for path, want := range files {
		if n%200 == 0 {
			f, err = ext4.Open(ram.NewBytes(data, true), new(ext4.Budget))
			require.NoError(t, err)
		}
		n++
		require.True(t, bytes.Equal(want, read(t, f, path)), path)
	}
}

func read(t testing.TB, f *ext4.FS, path string) []byte {
	t.Helper()
	file, err := f.Open(path)
	require.NoError(t, err)
	data, err := io.ReadAll(io.NewSectionReader(file, 0, file.Size()))
	require.NoError(t, err)
	return data
}

// tree is a folder with what a reader can get wrong.
func tree(t testing.TB) (folder string, files map[string][]byte) {
	folder, files = t.TempDir(), map[string][]byte{}
	r := rand.NewChaCha8([32]byte{1})
	for path, size := range map[string]int{
		"empty": 0, "tiny": 40, "inline": 130, "sector": 512, "boot/vmlinuz": 3<<20 + 77, "deep/er/est/file": 5000,
		strings.Repeat("n", 255): 3,
	} {
		files[path] = make([]byte, size)
		_, _ = r.Read(files[path])
	}
	for i := range 300 {
		files[fmt.Sprintf("many/a-name-that-is-long-enough-for-several-blocks-%s-%d", strings.Repeat("x", 100), i)] = []byte{byte(i)}
	}
	for path, data := range files {
		require.NoError(t, os.MkdirAll(filepath.Join(folder, filepath.Dir(path)), 0o755))
		require.NoError(t, os.WriteFile(filepath.Join(folder, path), data, 0o600))
	}
	sparse, err := os.Create(filepath.Join(folder, "sparse"))
	require.NoError(t, err)
	files["sparse"] = make([]byte, 6<<20+1)
	for at := 5000; at < 6<<20; at += 700 << 10 {
		_, err := sparse.WriteAt([]byte("here"), int64(at))
		require.NoError(t, err)
		copy(files["sparse"][at:], "here")
	}
	require.NoError(t, sparse.Truncate(6<<20+1))
	require.NoError(t, sparse.Close())
	long := strings.Repeat("../deep/", 10) + "er/est/file"
	for name, target := range map[string]string{
		"link": "boot/vmlinuz", "absolute": "/boot/vmlinuz", "deep/up": "../../../link", "deep/long": long,
		"circle": "circle", "dangling": "nothing",
	} {
		require.NoError(t, os.Symlink(target, filepath.Join(folder, name)))
	}
	for _, name := range []string{"link", "absolute", "deep/up"} {
		files[name] = files["boot/vmlinuz"]
	}
	files["deep/long"] = files["deep/er/est/file"]
	return folder, files
}

// TestFiles reads all that mke2fs has written, in each form that it knows.
func TestFiles(t *testing.T) {
	folder, files := tree(t)
	sparse := files["sparse"]
	for name, options := range map[string][]string{
		"default":     nil,
		"ext2":        {"-O", "^has_journal,^extent,^64bit,^flex_bg,^metadata_csum", "-b", "1024"},
		"block map":   {"-O", "^extent,^64bit", "-b", "4096"},
		"64bit":       {"-O", "64bit,metadata_csum,metadata_csum_seed", "-b", "1024"},
		"meta_bg":     {"-O", "meta_bg,^resize_inode", "-b", "1024", "-g", "1024"},
		"meta_bg 4K":  {"-O", "meta_bg,^resize_inode", "-b", "4096", "-g", "256"},
		"sparse 2":    {"-O", "sparse_super2,meta_bg,^resize_inode", "-b", "1024", "-g", "1024"},
		"inline_data": {"-O", "inline_data", "-I", "256"},
		"large":       {"-b", "65536", "-O", "^has_journal"},
		"bigalloc":    {"-O", "bigalloc", "-C", "16384"},
		"old inodes":  {"-I", "128"},
	} {
		t.Run(name, func(t *testing.T) {
			size := "24M"
			if name == "large" {
				size = "256M"
			}
			image := format(t, folder, size, options...)
			f := open(t, image)
			require.Equal(t, "rootfs", f.Label())
			require.Equal(t, "00112233-4455-6677-8899-aabbccddeeff", f.UUID())
			if name == "inline_data" { // mke2fs gives it too small a size then
				delete(files, "sparse")
			}
			same(t, image, files)
			files["sparse"] = sparse
			names, err := f.List("/deep/")
			require.NoError(t, err)
			slices.Sort(names)
			require.Equal(t, []string{"er", "long", "up"}, names)
			names, err = f.List("many")
			require.NoError(t, err)
			require.Len(t, names, 300)
			for _, path := range []string{"nothing", "dangling", "circle", "tiny/x", "deep", "", "../.."} {
				_, err := f.Open(path)
				require.ErrorIs(t, err, ext4.ErrAbsent, path)
			}
		})
	}
}

// TestHashTree: folders that a kernel has indexed are read as others are.
func TestHashTree(t *testing.T) {
	folder, files := tree(t)
	image := format(t, folder, "24M", "-b", "1024")
	out, _ := exec.Command(tool(t, "e2fsck"), "-fyD", image).CombinedOutput() // 1: it has changed something
	require.Contains(t, run(t, "debugfs", "-R", "htree_dump /many", image), "Root node dump", "%s", out)
	same(t, image, files)
}

// TestRefuses names what cannot be read.
func TestRefuses(t *testing.T) {
	folder := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(folder, "d"), 0o755))
	require.NoError(t, os.WriteFile(filepath.Join(folder, "d/file"), []byte("x"), 0o600))
	image := format(t, folder, "8M", "-O", "casefold,encrypt")
	run(t, "debugfs", "-w", "-R", "set_inode_field d flags 0x40080000", image)
	_, err := open(t, image).Open("d/file")
	require.ErrorIs(t, err, ext4.ErrUnsupported)
	require.ErrorContains(t, err, `"d/file": the ext4 file system has what cannot be read here: a folder that ignores case (casefold)`)
	run(t, "debugfs", "-w", "-R", "set_inode_field d flags 0x80000", image)
	require.Equal(t, "x", string(read(t, open(t, image), "d/file")))
	run(t, "debugfs", "-w", "-R", "set_inode_field d/file flags 0x80800", image)
	_, err = open(t, image).Open("d/file")
	require.ErrorContains(t, err, "it is encrypted")

	data, err := os.ReadFile(image)
	require.NoError(t, err)
	_, err = ext4.Open(ram.NewBytes(data[:4<<20], true), new(ext4.Budget))
	require.ErrorContains(t, err, "was the image cut off?")
	data[1024+0x62] |= 0x80
	_, err = ext4.Open(ram.NewBytes(data, true), new(ext4.Budget))
	require.ErrorContains(t, err, "unknown features 0x800000")
	for _, none := range [][]byte{make([]byte, 512), make([]byte, 1<<20)} {
		_, err = ext4.Open(ram.NewBytes(none, true), new(ext4.Budget))
		require.ErrorIs(t, err, ext4.ErrNone)
	}
}
