package loader

import (
	"errors"
	"fmt"
	"io"
	"path"
	"strings"

	"ringo/boot/image"
	"ringo/internal/limits"
)

// What can be wrong with a configuration.
var (
	ErrConfig = errors.New("the boot configuration cannot be used")
	ErrLimit  = errors.New("the boot configuration asks for more than is done for it")
)

// Volume is a file system of the disk. Paths begin at its root, and symbolic links are
// followed.
type Volume interface {
	Name() string // as GRUB names it, such as hd0,gpt1
	UUID() string
	Label() string
	Open(path string) (image.File, error)
	List(path string) ([]string, error)
}

// Stamped is a File that can tell whether it was written since.
type Stamped interface {
	Stamp() string
}

// Ref is a file of the disk.
type Ref struct {
	Volume Volume
	Path   string
}

// Open opens the file. An error names it.
func (r Ref) Open() (image.File, error) {
	if r.Volume == nil {
		return nil, fmt.Errorf("%w: %.200q lies on no file system of this disk", ErrConfig, r.Path)
	}
	return r.Volume.Open(r.Path)
}

// Beside is a file named relative to the folder of this one.
func (r Ref) Beside(name string) Ref {
	if !strings.HasPrefix(name, "/") {
		name = path.Join(path.Dir(r.Path), name)
	}
	return Ref{r.Volume, name}
}

// maxText is the longest configuration that is read.
const maxText = limits.BootConfig

// Text reads a file of text, which an editor may have begun with a byte order mark. Cost
// is told how many bytes will be read, and can refuse that.
func (r Ref) Text(cost func(bytes int) error) (string, error) {
	f, err := r.Open()
	if err != nil {
		return "", err
	}
	if f.Size() > maxText {
		return "", fmt.Errorf("%w: %.200q has %d bytes, and the limit is %d", ErrLimit, r.Path, f.Size(), maxText)
	}
	if err := cost(int(f.Size())); err != nil {
		return "", err
	}
	b := make([]byte, f.Size())
	if n, err := f.ReadAt(b, 0); n < len(b) && err != io.EOF {
		return "", err
	}
	return strings.TrimPrefix(string(b), "\uFEFF"), nil
}

// Choice is what a configuration starts.
type Choice struct {
	Title   string
	Kernel  Ref
	Initrd  []Ref // are loaded one behind the other
	Cmdline string
}
