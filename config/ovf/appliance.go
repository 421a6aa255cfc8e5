package ovf

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"
	"sync"

	"ringo/config/vmimport"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
)

// Opener gives a file by its name, relative to the descriptor, or an error that is fs.ErrNotExist.
type Opener func(name string) (diskimage.File, error)

// Decoder converts a descriptor or a manifest to UTF-8.
type Decoder func(text []byte) ([]byte, error)

// Appliance is a package of one VM.
type Appliance struct {
	vmimport.System
	// Notes say what is left out or was not checked.
	Notes []string

	open       Opener
	decode     Decoder
	folder     string
	descriptor string   // its name
	used       []string // the files that were opened
	files      []string // the files listed in References or found in the archive

	// Many disks may name one file, which is opened only once.
	opened  map[string]diskimage.File
	chunked map[chunkedName]chunkedFile
	parts   map[string][]string // the files of each reference
	// checksums reads the manifest, once. Without one the error is fs.ErrNotExist.
	checksums func() (map[string]checksum, error)
}

type chunkedName struct {
	name      string
	chunkSize uint64
}

type chunkedFile struct {
	diskimage.File
	err error
}

var errLongName = fmt.Errorf("the name has more than %d bytes", limits.FileName)

// Read reads the OVA archive or the descriptor that has this name. To cancel it, let open and the
// files fail.
func Read(name string, open Opener, decode Decoder) (*Appliance, error) {
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	magic := make([]byte, 5)
	if _, err := f.ReadAt(magic, 257); err != nil || string(magic) != "ustar" {
		return (&Appliance{open: open, decode: decode, descriptor: name}).read()
	}
	archive, err := diskimage.ReadArchive(f)
	if err != nil {
		return nil, err
	}
	return ReadMembers(archive, decode)
}

// ReadMembers reads an OVA of which the files are known.
func ReadMembers(archive diskimage.Archive, decode Decoder) (*Appliance, error) {
	a := &Appliance{decode: decode}
	if err := a.useArchive(archive); err != nil {
		return nil, err
	}
	return a.read()
}

func (a *Appliance) read() (*Appliance, error) {
	a.opened, a.chunked, a.parts = map[string]diskimage.File{}, map[chunkedName]chunkedFile{}, map[string][]string{}
	a.checksums = sync.OnceValues(a.readChecksums)
	f, err := a.Open(a.descriptor)
	if err != nil {
		return nil, err
	}
	e, err := readEnvelope(f, a.decode)
	if err == nil {
		for _, f := range e.Files {
			a.files = append(a.files, f.Href)
		}
		err = a.readSystem(e)
	}
	if err != nil {
		return nil, fmt.Errorf("OVF descriptor: %w", err)
	}
	return a, nil
}

// useArchive takes all files from an OVA.
func (a *Appliance) useArchive(archive diskimage.Archive) error {
	i := slices.IndexFunc(archive, func(m diskimage.Member) bool {
		return strings.EqualFold(path.Ext(m.Name), ".ovf") && !strings.HasPrefix(path.Base(m.Name), "._") // the metadata that macOS adds
	})
	if _, isXVA := archive.Find("ova.xml"); i < 0 && isXVA {
		return errors.New("the archive is an XVA of XenServer or XCP-ng; export the VM as an OVA or OVF package instead")
	} else if i < 0 {
		return errors.New("the archive has no .ovf file, so it is not an OVA")
	}
	dir, descriptor := path.Split(archive[i].Name)
	for _, m := range archive {
		if !strings.HasPrefix(path.Base(m.Name), "._") && !slices.Contains([]string{".mf", ".cert"}, path.Ext(m.Name)) {
			a.files = append(a.files, strings.TrimPrefix(m.Name, dir))
		}
	}
	members := archive.ByName()
	a.folder = dir
	a.descriptor, a.open = descriptor, func(name string) (diskimage.File, error) {
		if f, ok := members[path.Join(dir, name)]; ok {
			return f, nil
		}
		return diskimage.File{}, fmt.Errorf("%.80q in the archive: %w", name, fs.ErrNotExist)
	}
	return nil
}

// NoteUnusedFiles adds a note if files are left out.
func (a *Appliance) NoteUnusedFiles() {
	if unused := a.UnusedFiles(); len(unused) > 0 {
		a.note("these files are left out: %s", limits.Cut(fmt.Sprintf("%.80q", unused), 8*limits.QuotedText))
	}
}

// UnusedFiles lists the files of the References and of the archive that were not opened.
func (a *Appliance) UnusedFiles() (unused []string) {
	seen := map[string]bool{}
	for _, name := range a.used {
		seen[name], seen[chunkNumber.ReplaceAllString(name, "")] = true, true
	}
	for _, name := range a.files {
		plain, invalid := url.PathUnescape(name)
		if invalid != nil {
			plain = name
		}
		if name, plain = path.Clean(name), path.Clean(plain); !seen[name] && !seen[plain] {
			unused, seen[plain] = append(unused, plain), true
		}
	}
	return unused
}

var chunkNumber = lazyregexp.New(`\.\d{9}$`)

// Open gives a file of the appliance, such as an extent of a disk. Verify covers what was opened.
func (a *Appliance) Open(name string) (diskimage.File, error) {
	if name = path.Clean(name); !fs.ValidPath(name) || strings.ContainsAny(name, `:\`) {
		return diskimage.File{}, fmt.Errorf("%.80q is not a file of the appliance; put it beside the descriptor, and name it there without a URL or path", name)
	}
	if len(name) > limits.FileName && name != a.descriptor { // which the user has named
		return diskimage.File{}, fmt.Errorf("%.80q: %w", name, errLongName)
	}
	if f, ok := a.opened[name]; ok {
		return f, nil
	}
	f, err := a.open(name)
	if err == nil {
		a.used, a.opened[name] = append(a.used, name), f
	}
	return f, err
}

// referenced opens a file of the References, for a disk with a capacity or 0. Its name is a URL, but
// not all writers escape it.
func (a *Appliance) referenced(e *fileElement, capacity uint64) (diskimage.File, error) {
	name := e.Href
	f, err := a.joinChunks(name, e.ChunkSize)
	if plain, invalid := url.PathUnescape(name); (errors.Is(err, fs.ErrNotExist) || errors.Is(err, errLongName)) && invalid == nil {
		name = plain
		f, err = a.joinChunks(name, e.ChunkSize)
	}
	if _, known := a.parts[e.Href]; err == nil && !known {
		a.parts[e.Href] = a.partsOf(path.Clean(name), e.ChunkSize)
	}
	size, invalid := strconv.ParseUint(e.Size, 10, 64)
	if err != nil || invalid != nil || f.Size() >= size {
		return f, err
	}
	// Several writers give the size of the disk, or what it took on their storage.
	found := fmt.Sprintf("%.80q has %d bytes, and the descriptor says %d", e.Href, f.Size(), size)
	if !a.hasChecksum(name) && !imagefile.ShowsTruncation(f) && (capacity == 0 || f.Size() != capacity) {
		return f, fmt.Errorf("%w: %s; if the file is whole, remove its ovf:size from the descriptor", diskimage.ErrIncomplete, found)
	}
	a.note("%s; that size is ignored, and the file itself is checked", found)
	return f, nil
}

// Parts returns the names of the files that make up a disk's File: one, or its chunks. They are
// relative to the descriptor.
func (a *Appliance) Parts(d vmimport.Disk) []string { return a.parts[d.Name] }

// Folder is the descriptor's folder in an OVA.
func (a *Appliance) Folder() string { return a.folder }

func (a *Appliance) partsOf(name string, chunkSize uint64) (all []string) {
	if chunkSize == 0 {
		return []string{name}
	}
	for n := 0; ; n++ {
		chunk := chunkName(name, n)
		if _, ok := a.opened[chunk]; !ok {
			return all
		}
		all = append(all, chunk)
	}
}

func chunkName(name string, n int) string { return fmt.Sprintf("%s.%09d", name, n) }

// joinChunks opens a file that is stored as NAME.000000000 and so on, if it has a chunk size.
func (a *Appliance) joinChunks(name string, chunkSize uint64) (diskimage.File, error) {
	if chunkSize == 0 {
		return a.Open(name)
	}
	key := chunkedName{path.Clean(name), chunkSize}
	f, ok := a.chunked[key]
	if !ok {
		f.File, f.err = a.openChunks(name, chunkSize)
		a.chunked[key] = f
	}
	return f.File, f.err
}

func (a *Appliance) openChunks(name string, chunkSize uint64) (diskimage.File, error) {
	var chunks []diskimage.File
	for n := range limits.OVFChunks + 1 {
		f, err := a.Open(chunkName(name, n))
		if n > 0 && errors.Is(err, fs.ErrNotExist) {
			return diskimage.Join(chunks...), nil
		}
		if err != nil {
			return f, err
		}
		if n > 0 && chunks[n-1].Size() != chunkSize {
			return f, fmt.Errorf("%w: chunk %d of %.80q does not have %d bytes", diskimage.ErrIncomplete, n-1, name, chunkSize)
		}
		chunks = append(chunks, f)
	}
	return diskimage.File{}, fmt.Errorf("%.80q has more than %d chunks; join them, and remove chunkSize from the descriptor", name, limits.OVFChunks)
}

func (a *Appliance) note(format string, args ...any) {
	a.Notes = append(a.Notes, fmt.Sprintf(format, args...))
}
