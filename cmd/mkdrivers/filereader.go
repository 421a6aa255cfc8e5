package main

import (
	"debug/elf"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/klauspost/compress/zstd"
)

// fileModules are what cmd/filesinit may load.
var fileModules = strings.Fields(`
	crc32c_generic virtio_blk vmw_vsock_virtio_transport
	ext4 xfs btrfs xxhash_generic blake2b_generic ntfs3 vfat nls_cp437 nls_ascii exfat
	dm_mod dm_snapshot dm_thin_pool dm_mirror dm_raid raid0 raid1 raid10 dm_cache dm_cache_smq dm_writecache`)

// fileTools are the programs of Debian that it runs.
var fileTools = []string{"sbin/blkid", "sbin/lvm"}

const (
	// loader is the program interpreter of Debian's programs, and loaderName its name as a library.
	loader     = "lib64/" + loaderName
	loaderName = "ld-linux-x86-64.so.2"
	// libraries is a folder that the loader searches without a cache.
	libraries = "lib/x86_64-linux-gnu/"
)

// fileReader returns the archive that cmd/filesinit describes. The kernel unpacks it: programs and libraries would take
// twice the room in the pack's own compression.
func (t *tree) fileReader(program string) ([]byte, error) {
	sources := map[string]string{"init": program}
	needs, _, err := t.addModules(sources, fileModules)
	if err != nil {
		return nil, err
	}
	for _, tool := range fileTools {
		if err := t.addLinked(sources, tool, tool); err != nil {
			return nil, err
		}
	}
	if err := t.addLinked(sources, loader, libraries+loaderName); err != nil {
		return nil, err
	}
	files := map[string][]byte{"modules/needs": needs}
	if err := unpackModules(files, sources); err != nil {
		return nil, err
	}
	archive, err := archiveOf(files, sources)
	if err != nil {
		return nil, err
	}
	z, err := zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.SpeedBestCompression))
	if err != nil {
		return nil, err
	}
	defer z.Close()
	return z.EncodeAll(archive, nil), nil
}

// unpackModules moves the modules from the sources of an archive to its files, without their xz. The archive's zstd takes
// a little more room, but is decompressed several times as fast. And internal/linuxinit loads an unpacked module faster.
func unpackModules(files map[string][]byte, sources map[string]string) error {
	for name, source := range sources {
		if !strings.HasSuffix(name, ".ko.xz") {
			continue
		}
		module, err := exec.Command("xz", "--decompress", "--stdout", source).Output()
		if err != nil {
			return fmt.Errorf("xz of %s: %w", source, err)
		}
		files[strings.TrimSuffix(name, ".xz")] = module
		delete(sources, name)
	}
	return nil
}

// addLinked adds a file of Debian's packages to the sources of an archive under a name, with all libraries that it links.
func (t *tree) addLinked(sources map[string]string, name, packaged string) error {
	if sources[name] != "" {
		return nil
	}
	file := filepath.Join(t.root, packaged)
	if _, err := os.Stat(file); err != nil {
		file = filepath.Join(t.root, "usr", packaged)
	}
	program, err := elf.Open(file)
	if err != nil {
		return fmt.Errorf("%w; add its package to FILE_TOOLS in scripts/install.sh", err)
	}
	defer program.Close()
	sources[name] = file
	linked, err := program.ImportedLibraries()
	if err != nil {
		return fmt.Errorf("%s: %w", file, err)
	}
	for _, library := range linked {
		if library == loaderName {
			continue
		}
		if err := t.addLinked(sources, libraries+library, libraries+library); err != nil {
			return err
		}
	}
	return nil
}
