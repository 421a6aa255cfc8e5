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

	"ringo/internal/limits"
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

// ByName returns an index of the files, for many lookups.
func (a Archive) ByName() map[string]File {
	files := make(map[string]File, len(a))
	for _, m := range a {
		files[m.Name] = m.File
	}
	return files
}

// ReadArchive lists the regular files of a tar archive. There is at least one.
func ReadArchive(f File) (all Archive, err error) {
	file, seen := &headerReader{r: f.Reader()}, map[string]bool{}
	for r, n := tar.NewReader(file), 0; ; n++ {
		file.left = limits.ArchiveHeader
		h, err := r.Next()
		switch {
		case err == io.EOF && len(all) > 0:
			return all, nil
		case err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF):
			return nil, cmp.Or(file.err, incomplete("the tar archive of %d bytes lacks its end", f.size))
		case err != nil:
			return nil, cmp.Or(file.err, corrupt("%v", err))
		case n == limits.ArchiveMembers || len(h.Name) > limits.FileName:
			return nil, unsupported("the tar archive has more than %d members, or a name of more than %d bytes", limits.ArchiveMembers, limits.FileName)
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
		if seen[m.Name] {
			return nil, corrupt("the tar archive has %q twice", m.Name)
		}
		all, seen[m.Name] = append(all, m), true
	}
}

func isSparse(h *tar.Header) bool {
	return h.Typeflag == tar.TypeGNUSparse || h.PAXRecords["GNU.sparse.major"] != "" || h.PAXRecords["GNU.sparse.size"] != ""
}

// headerReader is the file under a tar.Reader, which reads headers and seeks over content. It bounds
// the headers of a member, which archive/tar keeps in memory.
type headerReader struct {
	errorTrap
	left int
}

func (t *headerReader) Read(p []byte) (int, error) {
	if t.left <= 0 {
		t.err = unsupported("a member of the tar archive has more than %d KiB of headers; unpack it with: tar -xf FILE", limits.ArchiveHeader/limits.KiB)
		return 0, t.err
	}
	n, err := t.errorTrap.Read(p[:min(len(p), t.left)])
	t.left -= n
	return n, err
}

func (t *headerReader) Seek(offset int64, whence int) (int64, error) {
	return t.r.(io.Seeker).Seek(offset, whence)
}

// Pack makes one file of a VMDK descriptor and the extents that it names: a tar archive with the
// descriptor first. Nothing is copied. open is asked only for names without a directory.
func Pack(descriptor File, open func(name string) (File, error)) (File, error) {
	extents, err := readExtents(descriptor)
	if err != nil {
		return File{}, err
	}
	all, known := Archive{{"descriptor", descriptor}}, map[string]bool{"descriptor": true}
	for _, e := range extents {
		if known[e.name] || e.kind == extentZero {
			continue
		}
		f, err := open(e.name)
		if err != nil {
			return File{}, fmt.Errorf("extent %q: %w", e.name, err)
		}
		all, known[e.name] = append(all, Member{e.name, f}), true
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
