package diskimage

import (
	"bytes"
	"io"
	"sort"

	"ringo/storage/sparse"
)

// File is a range of bytes with random access.
type File struct {
	r          io.ReaderAt
	base, size uint64
}

// NewFile is the first size bytes of r. It knows the holes of a sparse.Mapped.
func NewFile(r io.ReaderAt, size uint64) File { return File{r: r, size: size} }

// FileOf is a file with this content.
func FileOf(b []byte) File { return NewFile(bytes.NewReader(b), uint64(len(b))) }

// Size is the length in bytes.
func (f File) Size() uint64 { return f.size }

// ReadAt implements io.ReaderAt.
func (f File) ReadAt(p []byte, off int64) (int, error) {
	return io.NewSectionReader(f.r, int64(f.base), int64(f.size)).ReadAt(p, off)
}

// NextData implements sparse.Mapped.
func (f File) NextData(at uint64) (start, length uint64) {
	m, ok := f.r.(sparse.Mapped)
	if at >= f.size {
		return f.size, 0
	}
	if !ok {
		return at, f.size - at
	}
	start, length = m.NextData(f.base + at)
	start -= f.base
	if length == 0 || start >= f.size {
		return f.size, 0
	}
	return start, min(length, f.size-start)
}

// Reader reads the file from its beginning.
func (f File) Reader() *io.SectionReader { return io.NewSectionReader(f, 0, int64(f.size)) }

// section is a range that must lie within the file; what names it in the error.
func (f File) section(what string, at, n uint64) (File, error) {
	if at > f.size || n > f.size-at {
		return File{}, incomplete("the file has %d bytes and ends before the end of %s at byte %d", f.size, what, at)
	}
	return File{f.r, f.base + at, n}, nil
}

// read returns a section, whose length the caller has bounded.
func (f File) read(what string, at, n uint64) ([]byte, error) {
	s, err := f.section(what, at, n)
	if err != nil {
		return nil, err
	}
	b := make([]byte, n)
	_, err = io.ReadFull(s.Reader(), b)
	return b, err
}

// Join is the files one after the other.
func Join(files ...File) File {
	j, size := joined{files: files}, uint64(0)
	for _, f := range files {
		size += f.size
		j.ends = append(j.ends, size)
	}
	return NewFile(j, size)
}

type joined struct {
	files []File
	ends  []uint64
}

func (j joined) ReadAt(p []byte, off int64) (n int, err error) {
	for n < len(p) {
		at := uint64(off) + uint64(n)
		i := sort.Search(len(j.ends), func(i int) bool { return j.ends[i] > at })
		if i == len(j.ends) {
			return n, io.EOF
		}
		part := p[n:][:min(uint64(len(p)-n), j.ends[i]-at)]
		got, err := j.files[i].ReadAt(part, int64(at+j.files[i].size-j.ends[i]))
		n += got
		if got < len(part) {
			return n, err
		}
	}
	return n, nil
}
