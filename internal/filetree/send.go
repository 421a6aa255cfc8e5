package filetree

import (
	"bufio"
	"errors"
	"io"
	"os"
	"syscall"

	"golang.org/x/sys/unix"

	"ringo/internal/fileproto"
)

// sender writes a tree as a stream. Its methods fail only if the connection does: a file that cannot be read is named in
// the stream.
type sender struct {
	out    *bufio.Writer
	stream *fileproto.Writer
	buffer []byte
}

func newSender(out *bufio.Writer) *sender {
	return &sender{out: out, stream: fileproto.NewWriter(out), buffer: make([]byte, fileproto.MaxData)}
}

func (s *sender) sendAll(root node, e fileproto.Entry) error {
	if err := s.send(root, e, 0); err != nil {
		return err
	}
	return s.stream.End()
}

func (s *sender) send(n node, e fileproto.Entry, depth int) error {
	switch {
	case e.Problem == "" && e.Kind == fileproto.Folder:
		return s.sendFolder(n, e, depth)
	case e.Problem == "" && e.Kind == fileproto.File:
		return s.sendFile(n, e, depth)
	}
	return s.stream.Entry(e, depth)
}

func (s *sender) sendFolder(n node, e fileproto.Entry, depth int) error {
	names, err := readNames(n.file)
	if len(n.path) > fileproto.MaxPath {
		err = syscall.ENAMETOOLONG
	}
	if err != nil {
		e.SetFailure(reason(err))
		return s.stream.Entry(e, depth)
	}
	if err := s.stream.Entry(e, depth); err != nil {
		return err
	}
	if depth == 0 { // the download can begin, however long its first file takes
		if err := s.out.Flush(); err != nil {
			return err
		}
	}
	for i := 0; i < len(names); {
		var child node
		child, e, i = n.entryAt(names, i)
		if err := s.send(child, e, depth+1); err != nil {
			return err
		}
	}
	return nil
}

func (s *sender) sendFile(n node, e fileproto.Entry, depth int) error {
	f, err := s.open(n.file, e.Size)
	if err != nil {
		e.SetFailure(reason(err))
		return s.stream.Entry(e, depth)
	}
	defer f.Close()
	if err := s.stream.Entry(e, depth); err != nil {
		return err
	}
	return s.sendContent(f, int64(e.Size))
}

// open opens a file, and reads its first byte. A file system may refuse the content of a file only at a read, and report
// it as one hole before that.
func (s *sender) open(file string, size uint64) (*os.File, error) {
	fd, err := unix.Open(file, unix.O_RDONLY|unix.O_NOFOLLOW|unix.O_CLOEXEC, 0) // os.Open would make four more calls
	if err != nil {
		return nil, err
	}
	f := os.NewFile(uintptr(fd), file)
	if size == 0 {
		return f, nil
	}
	if _, err := f.ReadAt(s.buffer[:1], 0); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

func (s *sender) sendContent(f *os.File, size int64) error {
	for at := int64(0); at < size; {
		start, end := nextData(f, at, size)
		if start > at {
			if err := s.stream.Skip(uint64(start - at)); err != nil {
				return err
			}
		}
		for at = start; at < end; {
			part := s.buffer[:min(int64(len(s.buffer)), end-at)]
			if n, err := f.ReadAt(part, at); n < len(part) {
				return s.stream.Break(readFailure(err))
			}
			if _, err := s.stream.Write(part); err != nil {
				return err
			}
			at += int64(len(part))
		}
	}
	return nil
}

func readFailure(err error) fileproto.Failure {
	if err == io.EOF {
		return because("it is shorter than its size says")
	}
	return reason(err)
}

// nextData returns the first range from at on that is no hole. After the last one, start is size. Whatever the file system
// cannot tell counts as data, so that a read reports the error.
func nextData(f *os.File, at, size int64) (start, end int64) {
	const leastSparse = 64 << 10
	if size < leastSparse {
		return at, size
	}
	start, err := f.Seek(at, unix.SEEK_DATA)
	if errors.Is(err, syscall.ENXIO) {
		return size, size
	}
	if err != nil || start < at || start >= size {
		return at, size
	}
	end, err = f.Seek(start, unix.SEEK_HOLE)
	if err != nil || end <= start {
		return start, size
	}
	return start, min(end, size)
}
