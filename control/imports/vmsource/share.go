package vmsource

import (
	"context"
	"fmt"
	"io"
	"slices"

	"ringo/internal/limits"
	"ringo/storage/diskimage"
	"ringo/storage/share"
)

// readAhead is how much of a file is read at once during sequential reads.
const readAhead = 1 << 20

// Share is a Folder on a NAS. It and its files are not safe for concurrent use.
type Share struct {
	FS share.FS

	files map[string]*shareFile
	// buffer holds the bytes last read ahead, from offset at in the file of.
	of     *shareFile
	at     int64
	buffer []byte
}

// Names implements Folder.
func (s *Share) Names(ctx context.Context, dir string) (names []string, err error) {
	entries, err := s.FS.ReadDir(ctx, dir, limits.ImportFiles)
	for _, e := range entries {
		names = append(names, e.Name)
	}
	slices.Sort(names)
	return names, err
}

// Open implements Files.
func (s *Share) Open(ctx context.Context, name string) (diskimage.File, string, error) {
	f := s.files[name]
	if f == nil {
		open, err := s.FS.Open(ctx, name)
		if err != nil {
			return diskimage.File{}, "", err
		}
		f = (&shareFile{share: s, ctx: ctx, file: open})
		if s.files == nil {
			s.files = map[string]*shareFile{}
		}
		s.files[name] = f
	}
	info := f.file.Info()
	return diskimage.NewFile(f, uint64(max(0, info.Size))), fmt.Sprintln(name, info.Size, info.Modified.UnixNano()), nil
}

// CloseFiles implements Files.
func (s *Share) CloseFiles() {
	for _, f := range s.files {
		f.file.Close()
	}
	s.files, s.of = nil, nil
}

type shareFile struct {
	share  *Share
	ctx    context.Context
	file   share.File
	end    int64 // of the last read
	streak int64 // bytes read sequentially so far
}

func (f *shareFile) ReadAt(p []byte, offset int64) (int, error) {
	if offset != f.end {
		f.streak = 0
	}
	s, ahead := f.share, min(f.streak, readAhead, f.file.Info().Size-offset)
	f.end, f.streak = offset+int64(len(p)), f.streak+int64(len(p))
	if s.of != f || offset < s.at || f.end > s.at+int64(len(s.buffer)) {
		if ahead <= int64(len(p)) {
			return f.read(p, offset)
		}
		s.of, s.buffer = nil, slices.Grow(s.buffer[:0], int(ahead))[:ahead]
		if _, err := f.read(s.buffer, offset); err != nil {
			return 0, err
		}
		s.of, s.at = f, offset
	}
	return copy(p, s.buffer[offset-s.at:]), f.ctx.Err()
}

// read fills p. Callers read only within the file's original size, so EOF means that the file has shrunk.
func (f *shareFile) read(p []byte, offset int64) (int, error) {
	n, err := f.file.ReadAt(f.ctx, p, offset)
	if n == len(p) {
		return n, nil
	} else if err == io.EOF {
		err = fmt.Errorf("%.200q has become shorter", f.file.Info().Name)
	}
	return n, err
}
