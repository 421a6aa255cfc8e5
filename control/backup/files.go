package backup

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"

	"ringo/internal/limits"
)

// files is the file system of a folder. Tests put one in its place that fails.
type files interface {
	Read(name string) ([]byte, error)
	// Create makes a file, and its content stable.
	Create(name string, data []byte) error
	Rename(from, to string) error
	Remove(name string) error
	// Size fails if there is no such file.
	Size(name string) (int64, error)
	List(dir string) ([]string, error)
	MakeDir(dir string) error
	// SyncDir makes the names in a directory stable.
	SyncDir(dir string) error
}

// tempSuffix ends the name of a file that is not whole yet.
const tempSuffix = ".tmp"

// replace writes a file atomically. Its name is stable after SyncDir.
func replace(f files, name string, data []byte) error {
	temp := name + "." + rand.Text()[:8] + tempSuffix
	err := f.Create(temp, data)
	if err == nil {
		err = f.Rename(temp, name)
	}
	if err != nil {
		_ = f.Remove(temp) // else Prune does
	}
	return err
}

// osFiles is a directory of this PC.
type osFiles string

func (d osFiles) path(name string) string { return filepath.Join(string(d), filepath.FromSlash(name)) }

func (d osFiles) Rename(from, to string) error { return os.Rename(d.path(from), d.path(to)) }
func (d osFiles) Remove(name string) error     { return os.Remove(d.path(name)) }
func (d osFiles) MakeDir(dir string) error     { return os.MkdirAll(d.path(dir), 0o700) }

// Read refuses a file that is too long for its kind, and a pipe or device, on which it could block.
func (d osFiles) Read(name string) ([]byte, error) {
	if info, err := os.Stat(d.path(name)); err == nil && !info.Mode().IsRegular() {
		return nil, fmt.Errorf("%s is not a regular file", d.path(name))
	}
	if strings.HasPrefix(name, chunksDir+"/") {
		return limits.ReadFile(d.path(name), limits.BackupChunk)
	}
	return limits.ReadFile(d.path(name), limits.BackupManifest)
}

func (d osFiles) Create(name string, data []byte) error {
	f, err := os.OpenFile(d.path(name), os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil {
		err = f.Sync()
	}
	return errors.Join(err, f.Close())
}

func (d osFiles) Size(name string) (int64, error) {
	info, err := os.Stat(d.path(name))
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

func (d osFiles) List(dir string) (names []string, err error) {
	all, err := os.ReadDir(d.path(dir))
	for _, e := range all {
		names = append(names, e.Name())
	}
	return names, err
}

func (d osFiles) SyncDir(dir string) error {
	if runtime.GOOS == "windows" { // it cannot flush a directory
		return nil
	}
	f, err := os.Open(d.path(dir))
	if err != nil {
		return err
	}
	defer f.Close()
	if err := f.Sync(); !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, syscall.EINVAL) { // as on some network shares
		return err
	}
	return nil
}
