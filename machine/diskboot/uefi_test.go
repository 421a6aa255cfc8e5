package diskboot

import (
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/boot/firmware/varstore"
	"ringo/storage/block"
	"ringo/storage/part"
	"ringo/storage/ram"
)

// fatOf has mtools make a file system with some empty files.
func fatOf(t *testing.T, options []string, paths ...string) []byte {
	if _, err := exec.LookPath("mformat"); err != nil {
		t.Skip("mtools are missing")
	}
	dir := t.TempDir()
	for _, path := range paths {
		require.NoError(t, os.MkdirAll(filepath.Join(dir, filepath.Dir(path)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(dir, path), nil, 0o600))
	}
	image := filepath.Join(dir, "image")
	for _, command := range [][]string{
		slices.Concat([]string{"mformat", "-C", "-i", image}, options, []string{"::"}),
		{"mcopy", "-s", "-i", image, filepath.Join(dir, "EFI"), "::"},
	} {
		out, err := exec.Command(command[0], command[1:]...).CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	content, err := os.ReadFile(image)
	require.NoError(t, err)
	return content
}

var (
	fat12, fat16, fat32 = []string{"-T", "2048"}, []string{"-T", "16384", "-c", "1"}, []string{"-T", "70000", "-c", "1", "-F"}
	espID               = part.MustGUID("0F2D6B1C-8A43-4E0B-9C55-1D2E3F405162")
)

func withESP(t *testing.T, fileSystem []byte) block.Disk {
	d := ram.NewBytes(slices.Concat(make([]byte, mib), fileSystem, make([]byte, mib)), false)
	esp := part.Partition{Number: 15, Type: part.EFISystem, ID: espID, Start: mib, Size: uint64(len(fileSystem))}
	require.NoError(t, part.Write(d, &part.Table{ID: part.NewGUID(), Partitions: []part.Partition{esp}}))
	return d
}

func TestUEFILoaders(t *testing.T) {
	paths := []string{"EFI/Microsoft/Boot/bootmgfw.efi", "EFI/opensuse-leap/grubx64.efi", "EFI/opensuse-leap/SHIMX64.EFI", "EFI/tools/shell.efi"}
	for i := range 40 { // the directory takes several clusters
		paths = append(paths, "EFI/opensuse-leap/a long name "+string(rune('A'+i%26))+string(rune('a'+i/26)))
	}
	for _, format := range [][]string{fat12, fat16, fat32} {
		fileSystem := fatOf(t, format, paths...)
		loaders, err := FindUEFILoaders(t.Context(), withESP(t, fileSystem))
		require.NoError(t, err)
		in := varstore.Partition{Number: 15, Start: 2048, Size: uint64(len(fileSystem) / 512), Signature: espID}
		require.Equal(t, []varstore.Loader{
			{Title: "opensuse-leap", Path: `\EFI\opensuse-leap\shimx64.efi`, In: in},
			{Title: "Windows Boot Manager", Path: `\EFI\Microsoft\Boot\bootmgfw.efi`, In: in},
		}, loaders, format)
	}
}

func TestAFallbackLoaderNeedsNoEntry(t *testing.T) {
	loaders, err := FindUEFILoaders(t.Context(), withESP(t, fatOf(t, fat12, "EFI/boot/bootx64.efi", "EFI/debian/grubx64.efi")))
	require.NoError(t, err)
	require.Empty(t, loaders)

	_, err = FindUEFILoaders(t.Context(), ram.NewBytes(make([]byte, mib), false))
	require.ErrorIs(t, err, ErrNoESP)
}

func TestUEFILoaderBehindAnMBR(t *testing.T) {
	disk := slices.Concat(make([]byte, mib), fatOf(t, fat12, "EFI/debian/grubx64.efi"))
	copy(disk[440:], "\x01\x02\x03\x04\x00\x00"+"\x00\x00\x00\x00\xEF\x00\x00\x00"+"\x00\x08\x00\x00\x00\x08\x00\x00")
	copy(disk[510:], "\x55\xaa")
	loaders, err := FindUEFILoaders(t.Context(), ram.NewBytes(disk, false))
	require.NoError(t, err)
	in := varstore.Partition{Number: 1, Start: 2048, Size: 2048, IsMBR: true, Signature: [16]byte{1, 2, 3, 4}}
	require.Equal(t, []varstore.Loader{{Title: "debian", Path: `\EFI\debian\grubx64.efi`, In: in}}, loaders)
}

// A guest may have written anything to its boot sector, its tables and its directories.
func TestDamagedESP(t *testing.T) {
	sound, random := fatOf(t, fat12, "EFI/a long name/grubx64.efi", "EFI/Microsoft/Boot/bootmgfw.efi"), rand.New(rand.NewPCG(1, 2))
	var used []int
	for i, b := range sound {
		if b != 0 {
			used = append(used, i, i+1)
		}
	}
	for range 200 {
		damaged := slices.Clone(sound)
		for range 8 {
			damaged[used[random.IntN(len(used))]] = []byte{0, 2, 0xFF, byte(random.Uint32())}[random.IntN(4)]
		}
		loaders, _ := FindUEFILoaders(t.Context(), withESP(t, damaged))
		require.LessOrEqual(t, len(loaders), maxLoaders+1)
	}
}
