package emulator

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

const (
	firstSize = 256 << 20
	stateSize = 16 << 20
	poolSize  = 16 << 30
)

// Disks are the files of a machine's disks. The node sees them as nvme0n1, nvme1n1 and
// nvme2n1.
type Disks struct {
	First string // for VMs
	State string // for what is changed on the node
	Pool  string // holds a pool of volumes
}

// Make creates the disks that do not exist yet, and never touches an existing
// one. The first disk is unpacked from template, or is empty without a
// template.
func (d *Disks) Make(template string) error {
	return errors.Join(
		d.forgetSeed(),
		disk(d.First, firstSize, func(f *os.File) error { return unpack(f, template) }),
		disk(d.State, stateSize, func(*os.File) error { return nil }),
		disk(d.Pool, poolSize, format),
	)
}

// Image makes the empty file of one more disk, if it is not there.
func Image(name string, size int64) error {
	return disk(name, size, func(*os.File) error { return nil })
}

// Save replaces the file of a disk.
func Save(name string, data []byte) error {
	return replace(name, int64(len(data)), func(f *os.File) error { return writeSparse(f, bytes.NewReader(data)) })
}

// disk makes the file of a disk, unless it is there.
func disk(name string, size int64, fill func(*os.File) error) error {
	if isThere(name) {
		return nil
	}
	return replace(name, size, fill)
}

// replace makes the file of a disk, whole or not at all. It takes space as it is written.
func replace(name string, size int64, fill func(*os.File) error) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
		return err
	}
	f, err := os.OpenFile(name+".new", os.O_CREATE|os.O_TRUNC|os.O_RDWR, 0o600)
	if err != nil {
		return err
	}
	err = errors.Join(sparse(f), f.Truncate(size))
	if err == nil {
		err = fill(f)
	}
	if err := errors.Join(err, f.Close()); err != nil {
		return errors.Join(fmt.Errorf("the disk %s cannot be made: %w", name, err), os.Remove(f.Name()))
	}
	return os.Rename(f.Name(), name)
}

// unpack writes a compressed image.
func unpack(f *os.File, template string) error {
	t, err := os.Open(template)
	if errors.Is(err, fs.ErrNotExist) || template == "" {
		return nil
	}
	if err != nil {
		return err
	}
	defer t.Close()
	z, err := gzip.NewReader(t)
	if err != nil {
		return fmt.Errorf("%s: %w", template, err)
	}
	if err := writeSparse(f, z); err != nil {
		return fmt.Errorf("%s: %w", template, err)
	}
	return nil
}

// writeSparse writes a stream but for its zeros.
func writeSparse(f *os.File, from io.Reader) error {
	block, zero := make([]byte, 64<<10), make([]byte, 64<<10)
	for at := int64(0); ; {
		n, err := from.Read(block)
		if !bytes.Equal(block[:n], zero[:n]) {
			if _, err := f.WriteAt(block[:n], at); err != nil {
				return err
			}
		}
		at += int64(n)
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
	}
}
