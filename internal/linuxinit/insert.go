package linuxinit

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// insert loads the module in the file with the ending .ko, or else .ko.xz.
func insert(base, parameters string) error {
	module, err := os.ReadFile(base + ".ko")
	if errors.Is(err, fs.ErrNotExist) {
		return insertCompressed(base+".ko.xz", parameters)
	}
	if err != nil {
		return err
	}
	return unix.InitModule(streamline(module), parameters)
}

func insertCompressed(file, parameters string) error {
	f, err := os.Open(file)
	if err != nil {
		return err
	}
	defer f.Close()
	return unix.FinitModule(int(f.Fd()), parameters, unix.MODULE_INIT_COMPRESSED_FILE)
}

// streamline hides the parts of a module that take Linux long to load, and that nothing here uses. It changes module.
//
//   - For each entry of __mcount_loc, the function tracer searches all of the module's symbols. XFS takes 10⁹ instructions
//     for that. Without the table, each function still calls the tracer's stub, which only returns.
//   - .BTF describes the module's types to BPF programs.
//   - The signature protects nothing: kernel and module come from one pack, and Linux also loads a module without one.
func streamline(module []byte) []byte {
	names := sectionNames(module)
	for _, name := range []string{"__mcount_loc\x00", ".BTF\x00"} {
		if i := bytes.Index(names, []byte(name)); i >= 0 {
			names[i+len(name)-2] = '-'
		}
	}
	return bytes.TrimSuffix(module, []byte("~Module signature appended~\n"))
}

// sectionNames returns the part of a 64-bit ELF file that has the names of its sections, or nil. Package debug/elf would
// make the init larger, and so slower to unpack.
func sectionNames(file []byte) []byte {
	const fileHeader, sectionHeader = 64, 64
	part := func(at, size uint64) []byte {
		if at > uint64(len(file)) || size > uint64(len(file))-at {
			return nil
		}
		return file[at:][:size]
	}
	if len(file) < fileHeader {
		return nil
	}
	table, index := binary.LittleEndian.Uint64(file[0x28:]), uint64(binary.LittleEndian.Uint16(file[0x3e:])) // e_shoff, e_shstrndx
	header := part(table+index*sectionHeader, sectionHeader)
	if header == nil {
		return nil
	}
	return part(binary.LittleEndian.Uint64(header[0x18:]), binary.LittleEndian.Uint64(header[0x20:])) // sh_offset, sh_size
}
