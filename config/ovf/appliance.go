package ovf

import (
	"bytes"
	"encoding/xml"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/url"
	"path"
	"slices"
	"strconv"
	"strings"

	"ringo/storage/diskimage"
)

const (
	maxText   = 16 << 20 // bytes of a descriptor or a manifest
	maxChunks = 4096
)

// Opener gives a file by its name, relative to the descriptor, or an error that is fs.ErrNotExist.
type Opener func(name string) (diskimage.File, error)

// Appliance is a package of one VM.
type Appliance struct {
	System
	// Notes say what is left out or was not checked.
	Notes []string

	open       Opener
	descriptor string   // its name
	used       []string // the files that were opened
}

// Read reads the OVA archive or the descriptor that has this name.
func Read(name string, open Opener) (*Appliance, error) {
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	a := &Appliance{open: open, descriptor: name}
	magic := make([]byte, 5)
	if _, err := f.ReadAt(magic, 257); err == nil && string(magic) == "ustar" {
		if err := a.useArchive(f); err != nil {
			return nil, err
		}
	}
	if f, err = a.Open(a.descriptor); err != nil {
		return nil, err
	}
	e, err := readEnvelope(f)
	if err == nil {
		err = a.readSystem(e)
	}
	if err != nil {
		return nil, fmt.Errorf("OVF descriptor: %w", err)
	}
	return a, nil
}

// useArchive takes all files from an OVA.
func (a *Appliance) useArchive(f diskimage.File) error {
	archive, err := diskimage.ReadArchive(f)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(archive, func(m diskimage.Member) bool {
		return strings.EqualFold(path.Ext(m.Name), ".ovf") && !strings.HasPrefix(path.Base(m.Name), "._") // the metadata that macOS adds
	})
	if i < 0 {
		return errors.New("the archive has no .ovf file, so it is no OVA")
	}
	dir, descriptor := path.Split(archive[i].Name)
	a.descriptor, a.open = descriptor, func(name string) (diskimage.File, error) {
		if f, ok := archive.Find(path.Join(dir, name)); ok {
			return f, nil
		}
		return diskimage.File{}, fmt.Errorf("%.80q in the archive: %w", name, fs.ErrNotExist)
	}
	return nil
}

func readEnvelope(f diskimage.File) (*envelope, error) {
	text, err := io.ReadAll(io.LimitReader(f.Reader(), maxText))
	if err != nil {
		return nil, err
	}
	if !bytes.HasPrefix(bytes.TrimLeft(text, "\ufeff \t\r\n"), []byte("<")) {
		return nil, errors.New("the file is neither XML in UTF-8 nor a tar archive; decompress an OVA first, and give a disk image to ringoctl volume upload")
	}
	e := new(envelope)
	return e, xml.Unmarshal(text, e)
}

// Open gives a file of the appliance, such as an extent of a disk. Verify covers what was opened.
func (a *Appliance) Open(name string) (diskimage.File, error) {
	if name = path.Clean(name); !fs.ValidPath(name) || strings.ContainsAny(name, `:\`) {
		return diskimage.File{}, fmt.Errorf("%.80q is no file of the appliance; put it beside the descriptor, and name it there without a URL or path", name)
	}
	f, err := a.open(name)
	if err == nil && !slices.Contains(a.used, name) {
		a.used = append(a.used, name)
	}
	return f, err
}

// referenced opens a file of the References. Its name is a URL, but not all writers escape it.
func (a *Appliance) referenced(e *fileElement) (diskimage.File, error) {
	f, err := a.joinChunks(e.Href, e.ChunkSize)
	if plain, invalid := url.PathUnescape(e.Href); errors.Is(err, fs.ErrNotExist) && invalid == nil {
		f, err = a.joinChunks(plain, e.ChunkSize)
	}
	if size, invalid := strconv.ParseUint(e.Size, 10, 64); err == nil && invalid == nil && f.Size() < size {
		err = fmt.Errorf("%w: %.80q has %d bytes, and the descriptor says %d", diskimage.ErrIncomplete, e.Href, f.Size(), size)
	}
	return f, err
}

// joinChunks opens a file that is stored as NAME.000000000 and so on, if it has a chunk size.
func (a *Appliance) joinChunks(name string, chunkSize uint64) (diskimage.File, error) {
	if chunkSize == 0 {
		return a.Open(name)
	}
	var chunks []diskimage.File
	for n := range maxChunks {
		f, err := a.Open(fmt.Sprintf("%s.%09d", name, n))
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
	return diskimage.File{}, fmt.Errorf("%.80q has %d chunks or more; join them, and remove chunkSize from the descriptor", name, maxChunks)
}

func (a *Appliance) note(format string, args ...any) {
	a.Notes = append(a.Notes, fmt.Sprintf(format, args...))
}
