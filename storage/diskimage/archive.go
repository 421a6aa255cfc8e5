package diskimage

import (
	"archive/tar"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
)

const (
	maxMembers = maxExtents + 1
	maxName    = 255
)

// Member is a file of an archive.
type Member struct {
	Name string
	File
}

// Archive is the files of a tar archive, in their order.
type Archive []Member

// Find looks a file up.
func (a Archive) Find(name string) (File, bool) {
	if i := slices.IndexFunc(a, func(m Member) bool { return m.Name == name }); i >= 0 {
		return a[i].File, true
	}
	return File{}, false
}

// ReadArchive lists the regular files of a tar archive. There is at least one.
func ReadArchive(f File) (all Archive, err error) {
	file := &seekTrap{errorTrap{r: f.Reader()}}
	for r, n := tar.NewReader(file), 0; ; n++ {
		h, err := r.Next()
		switch {
		case err == io.EOF && len(all) > 0:
			return all, nil
		case err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF):
			return nil, cmp.Or(file.err, incomplete("the tar archive of %d bytes lacks its end", f.size))
		case err != nil:
			return nil, cmp.Or(file.err, corrupt("%v", err))
		case n == maxMembers || len(h.Name) > maxName:
			return nil, unsupported("the tar archive has more than %d members, or a name of more than %d bytes", maxMembers, maxName)
		case isSparse(h):
			return nil, unsupported("%q is stored as a sparse file; unpack the archive with: tar -xf FILE", h.Name)
		case h.Typeflag != tar.TypeReg:
			continue
		}
		at, _ := file.Seek(0, io.SeekCurrent) // it cannot fail
		m := Member{Name: strings.Clone(path.Clean(h.Name))}
		if m.File, err = f.section(fmt.Sprintf("%q", m.Name), uint64(at), uint64(h.Size)); err != nil {
			return nil, err
		}
		if _, twice := all.Find(m.Name); twice {
			return nil, corrupt("the tar archive has %q twice", m.Name)
		}
		all = append(all, m)
	}
}

func isSparse(h *tar.Header) bool {
	return h.Typeflag == tar.TypeGNUSparse || h.PAXRecords["GNU.sparse.major"] != "" || h.PAXRecords["GNU.sparse.size"] != ""
}

// seekTrap is the errorTrap of an io.Seeker.
type seekTrap struct{ errorTrap }

func (t *seekTrap) Seek(offset int64, whence int) (int64, error) {
	return t.r.(io.Seeker).Seek(offset, whence)
}

// Pack makes one file of a VMDK descriptor and the extents that it names: a tar archive with the
// descriptor first. Nothing is copied. open is asked only for names without a directory.
func Pack(descriptor File, open func(name string) (File, error)) (File, error) {
	extents, err := readDescriptor(descriptor)
	if err != nil {
		return File{}, err
	}
	all := Archive{{"descriptor", descriptor}}
	for _, e := range extents {
		if _, known := all.Find(e.name); known || e.kind == extentZero {
			continue
		}
		f, err := open(e.name)
		if err != nil {
			return File{}, fmt.Errorf("extent %q: %w", e.name, err)
		}
		all = append(all, Member{e.name, f})
	}
	var parts []File
	for _, m := range all {
		var header bytes.Buffer
		if err := tar.NewWriter(&header).WriteHeader(&tar.Header{Name: m.Name, Size: int64(m.size), Format: tar.FormatGNU}); err != nil {
			return File{}, corrupt("the extent %q: %v", m.Name, err)
		}
		parts = append(parts, FileOf(header.Bytes()), m.File, FileOf(make([]byte, -m.size%sector)))
	}
	return Join(append(parts, FileOf(make([]byte, 2*sector)))...), nil
}
