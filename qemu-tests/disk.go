package qemutests

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// Geometry of the second disk; its file has holes where nothing was written.
const (
	diskCylinders = 260
	diskHeads     = 16
	diskSectors   = 63
	diskBytes     = diskCylinders * diskHeads * diskSectors * 512
)

// diskOf is the file that is a test case's second disk.
func (l Lab) diskOf(name string) string { return filepath.Join(l.folder(), name+".disk") }

// lockSuffix names the file by which Bochs marks a disk as in use. One that was
// killed leaves it behind, and the next one refuses the disk.
const lockSuffix = ".lock"

// makeDisk makes an empty disk, which no emulator uses.
func makeDisk(path string) error {
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}
	if err := os.Remove(path + lockSuffix); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.Truncate(diskBytes)
}
