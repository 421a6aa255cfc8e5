package iso9660

import (
	"encoding/binary"
	"errors"
	"fmt"
	"strings"

	"ringo/storage/block"
)

// ErrAbsent says that a disk holds no such file.
var ErrAbsent = errors.New("there is no such file")

// maxFolder is the largest folder that is read.
const maxFolder = 1 << 20

// Find returns where a file lies, in bytes of the disk. The path has plain names, such as
// BOOT/GRUB/GRUBENV: those that every image has, whatever else it says of its files.
func Find(d block.Disk, path string) (at, size uint64, err error) {
	b, err := primaryDescriptor(d)
	if err != nil {
		return 0, 0, err
	}
	r := block.Reader(d)
	at, size = extent(b[156:])
	for _, name := range strings.Split(path, "/") {
		if size > maxFolder || size%sector != 0 {
			return 0, 0, fmt.Errorf("%w: a folder of %d bytes", ErrAbsent, size)
		}
		folder := make([]byte, size)
		if _, err := r.ReadAt(folder, int64(at)); err != nil {
			return 0, 0, err
		}
		e := entry(folder, name)
		if e == nil {
			return 0, 0, fmt.Errorf("%w: %s has no %s", ErrAbsent, path, name)
		}
		at, size = extent(e)
	}
	if end := d.Info().Size; at > end || size > end-at {
		return 0, 0, fmt.Errorf("%w: %s lies behind the end of the disk", ErrAbsent, path)
	}
	return at, size, nil
}

// Size returns how many bytes at the start of a disk belong to its file system.
func Size(d block.Disk) (uint64, error) {
	b, err := primaryDescriptor(d)
	if err != nil {
		return 0, err
	}
	return uint64(binary.LittleEndian.Uint32(b[80:])) * sector, nil
}

func primaryDescriptor(d block.Disk) ([]byte, error) {
	b := make([]byte, sector)
	if _, err := block.Reader(d).ReadAt(b, primaryAt*sector); err != nil {
		return nil, err
	}
	if string(b[:7]) != "\x01CD001\x01" {
		return nil, fmt.Errorf("%w: this is no image of a CD", ErrAbsent)
	}
	return b, nil
}

// entry finds a record in a folder (ECMA-119, section 9.1), or gives nil.
func entry(folder []byte, name string) []byte {
	for i := 0; i < len(folder); {
		n := int(folder[i])
		if n == 0 { // no record goes from one sector to the next
			i = (i/sector + 1) * sector
			continue
		}
		if n < 34 || i+n > len(folder) || 33+int(folder[i+32]) > n {
			return nil
		}
		have := string(folder[i+33 : i+33+int(folder[i+32])])
		have, _, _ = strings.Cut(have, ";")
		if strings.EqualFold(strings.TrimSuffix(have, "."), name) {
			return folder[i : i+n]
		}
		i += n
	}
	return nil
}

// extent returns where the file of a record lies.
func extent(r []byte) (at, size uint64) {
	return uint64(binary.LittleEndian.Uint32(r[2:])) * sector, uint64(binary.LittleEndian.Uint32(r[10:]))
}
