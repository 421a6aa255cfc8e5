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
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
	"ringo/storage/diskimage"
)

// Files gives access to the files of a source.
type Files interface {
	// Open opens a file. version changes whenever the file is modified or replaced. ctx also applies to later
	// reads.
	Open(ctx context.Context, name string) (f diskimage.File, version string, err error)
	// CloseFiles closes all open files.
	CloseFiles()
}

// Source is a VM of another hypervisor.
type Source interface {
	Files
	// String names it in messages.
	String() string
	// read fills in the exported fields of the loader's VM, and opens its drives through the loader.
	read(l *loader) error
}

// VM is a source VM as it was read at one moment.
type VM struct {
	*vmimport.System
	vmimport.Findings
	Running  bool              // the disks of a running VM are not opened
	Versions map[string]string // of each disk, by its Name
}

// ErrChanged means that the source changed during the copy, which is therefore useless.
var ErrChanged = errors.New("it was started or changed during the transfer, so the disks that have changed must be copied again")

// CheckSame returns ErrChanged unless now is still off, has no obstacles, and has the same disk versions as vm.
func (vm *VM) CheckSame(now *VM) error {
	if now.Running || len(now.Obstacles) > 0 || !maps.Equal(now.Versions, vm.Versions) {
		return ErrChanged
	}
	return nil
}

// Prepare opens the content of a drive.
type Prepare func(vmimport.Drive, diskimage.Tree) (vmimport.Disk, error)

// Chains is the Prepare function for copying on a node. It opens a drive's whole image chain.
func Chains(d vmimport.Drive, t diskimage.Tree) (vmimport.Disk, error) {
	chain, err := t.OpenChain(d.Path, d.Format, "")
	return diskOf(d, chain, err)
}

// Headers is the Prepare function for a drive that will not be copied. It reads the headers of the chain, but not
// its tables.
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

// CheckCapacity fails if a disk's files are smaller than the capacity in the VM's settings.
func CheckCapacity(d vmimport.Drive, size uint64) error {
	if size < d.Capacity {
		return fmt.Errorf("its files have %d bytes, and the server says %d", size, d.Capacity)
	}
	return nil
}

// maxDrives limits the drives whose files are examined. It exceeds the disks that a VM can have, because the user
// may skip some.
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

// Load reads a VM, and opens its disks with prepare. skip lists the slots to leave out.
func Load(ctx context.Context, s Source, prepare Prepare, skip []string) (*VM, error) {
	l := &loader{VM: &VM{Versions: map[string]string{}}, ctx: ctx, skip: skip, prepare: prepare, files: newOpenFiles(ctx, s)}
	if err := s.read(l); err != nil {
		return nil, err
	}
	return l.VM, ctx.Err()
}

// open is a vmimport.Opener that also records the version of the drive's files.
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
	// Hash the descriptor too: its CID changes with the first write after each start.
	if _, err := io.Copy(versions, io.LimitReader(f.Reader(), maxDescriptor)); err != nil {
		return disk, err
	}
	if disk, err = l.prepare(d, tree); err == nil && d.Format == diskimage.VMDK {
		disk.UUID = uuidOf(tree, d)
	}
	return disk, err
}

// maxDescriptor is how much of a VMDK's first file is searched for its descriptor.
const maxDescriptor = 64 << 10

var diskUUID = lazyregexp.New(`(?m)^ddb\.uuid *= *"([0-9A-Fa-f -]{32,48})"`)

// uuidOf returns the UUID in the descriptor of a VMDK, or else in that of its nearest parent that has one. It returns "" if
// there is none.
func uuidOf(tree diskimage.Tree, d vmimport.Drive) string {
	if uuid := uuidIn(tree, d.Path); uuid != "" {
		return uuid
	}
	tree.Extents = new(limits.ImportFiles) // they have been counted
	chain, _ := tree.Follow(d.Path, d.Format, "")
	for _, layer := range slices.Backward(chain) {
		if uuid := uuidIn(tree, layer.Name); uuid != "" {
			return uuid
		}
	}
	return ""
}

func uuidIn(tree diskimage.Tree, name string) string {
	f, err := tree.Open(name)
	if err != nil {
		return ""
	}
	head, _ := io.ReadAll(io.LimitReader(f.Reader(), maxDescriptor))
	if m := diskUUID.FindStringSubmatch(string(head)); m != nil {
		return m[1]
	}
	return ""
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

// tree returns the files of a drive. The version of each file that is opened is written to versions.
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
