package medium

import (
	"bytes"
	"errors"

	"ringo/storage/iso9660"
)

// bundlePaths are the places of a bundle: on an installed disk, and on a disk that was made with one. The second is the
// 8.3 name of ringo.bundle.
var bundlePaths = []string{"BOOT/BUNDLE", "BOOT/RINGO.BUN"}

// bundleFile returns the location of the disk's bundle. It is empty if the disk has none.
func (m *Medium) bundleFile() (fileRange, error) {
	for _, path := range bundlePaths {
		at, size, err := iso9660.Find(m.disk, path)
		if !errors.Is(err, iso9660.ErrAbsent) {
			return fileRange{at, size}, err
		}
	}
	return fileRange{}, nil
}

// HasBundle reports whether the disk's boot loader passes this bundle. A bundle with keys thereby identifies the disks
// of its node, since no guest can know it.
func (m *Medium) HasBundle(bundle []byte) (bool, error) {
	file, err := m.bundleFile()
	if err != nil {
		return false, err
	}
	// An archive ends with a trailer, so no bundle is the beginning of another. Zeros or a driver pack may follow it.
	bundle = bytes.TrimRight(bundle, "\x00")
	if len(bundle) == 0 {
		return m.holds(fileRange{file.at, min(file.size, pieceSize)}, nil)
	}
	if uint64(len(bundle)) > file.size {
		return false, nil
	}
	return m.holds(fileRange{file.at, uint64(len(bundle))}, bundle)
}

// EraseBundle overwrites the disk's bundle with zeros.
func (m *Medium) EraseBundle() error {
	file, err := m.bundleFile()
	if err != nil {
		return err
	}
	return m.writeChecked(file, nil)
}

// Size returns how many bytes at the start of the disk belong to the medium.
func (m *Medium) Size() (uint64, error) { return iso9660.Size(m.disk) }
