package vmsource

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"ringo/api/bundle"
	"ringo/config/vmimport"
	"ringo/internal/limits"
	"ringo/storage/diskimage"
)

// Files are those of a source.
type Files interface {
	// Open returns a file, and a text that differs for any other file or state of it. ctx ends its reads.
	Open(ctx context.Context, name string) (f diskimage.File, version string, err error)
	// CloseFiles closes those that are open.
	CloseFiles()
}

// Source is a VM of another hypervisor.
type Source interface {
	Files
	// String names it in messages.
	String() string
	// read sets what is exported of the VM, with the drives that the loader opens.
	read(l *loader) error
}

// VM is a source at one moment.
type VM struct {
	*vmimport.System
	vmimport.Findings
	Running  bool              // its disks are not open then
	Versions map[string]string // of each disk, by its Name
}

// ErrChanged says that a copy is of no use.
var ErrChanged = errors.New("it was started or changed during the transfer, so the disks that have changed must be copied again")

// CheckSame fails unless a VM that is off is still as it was.
func (vm *VM) CheckSame(now *VM) error {
	if now.Running || len(now.Obstacles) > 0 || !maps.Equal(now.Versions, vm.Versions) {
		return ErrChanged
	}
	return nil
}

// Prepare gives a drive its content.
type Prepare func(vmimport.Drive, diskimage.Tree) (vmimport.Disk, error)

// Chains prepares the drives for a node.
func Chains(d vmimport.Drive, t diskimage.Tree) (vmimport.Disk, error) {
	chain, err := t.OpenChain(d.Path, d.Format, "")
	return diskOf(d, chain, err)
}

// Headers is Chains for a disk that is not going to be copied. It reads no tables.
func Headers(d vmimport.Drive, t diskimage.Tree) (vmimport.Disk, error) {
	chain, err := t.Follow(d.Path, d.Format, "")
	return diskOf(d, chain, err)
}

func diskOf(d vmimport.Drive, chain diskimage.Chain, err error) (vmimport.Disk, error) {
	if err == nil {
		err = CheckCapacity(d, chain.Size())
	}
	if err != nil {
		return vmimport.Disk{}, err
	}
	return vmimport.Disk{Chain: chain, Capacity: chain.Size()}, nil
}

// CheckCapacity refuses a disk that is smaller than its VM says.
func CheckCapacity(d vmimport.Drive, size uint64) error {
	if size < d.Capacity {
		return fmt.Errorf("its files have %d bytes, and the server says %d", size, d.Capacity)
	}
	return nil
}

// maxDrives bounds the drives whose files are looked at. A VM can have fewer, and some may be skipped.
const maxDrives = 4 * bundle.MaxDisks

// loader reads a source once.
type loader struct {
	*VM
	ctx     context.Context
	skip    []string
	prepare Prepare
	files   *openFiles
	drives  int
}

// Load reads a VM, and opens its disks. skip has the slots to leave out.
func Load(ctx context.Context, s Source, prepare Prepare, skip []string) (*VM, error) {
	l := &loader{VM: &VM{Versions: map[string]string{}}, ctx: ctx, skip: skip, prepare: prepare, files: newOpenFiles(ctx, s)}
	if err := s.read(l); err != nil {
		return nil, err
	}
	return l.VM, ctx.Err()
}

// open is a vmimport.Opener that notes the version of the drive's files.
func (l *loader) open(d vmimport.Drive) (disk vmimport.Disk, err error) {
	l.drives++
	if l.drives > maxDrives {
		return disk, errors.New("the VM has too many drives")
	}
	versions := sha256.New()
	defer func() { l.Versions[d.Name] = hex.EncodeToString(versions.Sum(nil)) }()
	tree := l.files.tree(d, versions)
	f, err := tree.Open(d.Path)
	if err != nil || l.Running && !d.CD { // the extents of a running VM are locked
		return vmimport.Disk{Capacity: d.Capacity}, err
	}
	// A descriptor's CID changes with the first write after each start.
	if _, err := io.Copy(versions, io.LimitReader(f.Reader(), 64<<10)); err != nil {
		return disk, err
	}
	return l.prepare(d, tree)
}

// openFiles opens each file of a source once.
type openFiles struct {
	ctx     context.Context
	source  Files
	known   map[string]openFile
	extents int
}

type openFile struct {
	diskimage.File
	version [sha256.Size]byte
}

func newOpenFiles(ctx context.Context, source Files) *openFiles {
	return &openFiles{ctx, source, map[string]openFile{}, limits.ImportFiles}
}

// tree returns the files of a drive, and writes the version of each that is opened.
func (o *openFiles) tree(d vmimport.Drive, versions io.Writer) diskimage.Tree {
	chain := append([]string{d.Path}, d.Parents...)
	return diskimage.Tree{
		Extents: &o.extents,
		Open: func(name string) (diskimage.File, error) {
			f, err := o.open(name)
			_, _ = versions.Write(f.version[:])
			return f.File, err
		},
		ParentOf: func(child string) string {
			if i := slices.Index(chain, child); i >= 0 && i+1 < len(chain) {
				return chain[i+1]
			}
			return ""
		},
	}
}

func (o *openFiles) open(name string) (openFile, error) {
	if f, ok := o.known[name]; ok {
		return f, nil
	}
	if len(o.known) == limits.ImportFiles || len(name) > limits.ImportPath {
		return openFile{}, fmt.Errorf("the VM has more than %d files, or a path of more than %d bytes", limits.ImportFiles, limits.ImportPath)
	}
	f, version, err := o.source.Open(o.ctx, name)
	if err != nil {
		return openFile{}, err
	}
	o.known[name] = openFile{f, sha256.Sum256([]byte(version))}
	return o.known[name], nil
}
