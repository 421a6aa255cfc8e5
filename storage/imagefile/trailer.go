package imagefile

import (
	"bufio"
	"cmp"
	"compress/bzip2"
	"compress/gzip"
	"io"
	"strings"
)

// gzip and bzip2 ignore what follows a complete stream, unless it begins another. Images use that for a signature, or
// are padded. The tools of xz and zstd refuse such files.

const gzipMagic = "\x1f\x8b"

// gzipStreams reads the streams of a gzip file, and drops its trailer.
type gzipStreams struct {
	file   *bufio.Reader
	stream gzip.Reader
	err    error
}

func openGzip(file *bufio.Reader, _ uint64) (io.Reader, error) {
	g := &gzipStreams{file: file}
	return g, g.begin()
}

func (g *gzipStreams) begin() error {
	err := g.stream.Reset(g.file)
	g.stream.Multistream(false)
	return err
}

func (g *gzipStreams) Read(p []byte) (n int, err error) {
	for n == 0 && len(p) > 0 && g.err == nil {
		n, g.err = g.stream.Read(p)
		if g.err == io.EOF {
			g.err = g.next()
		}
	}
	return n, g.err
}

// next begins the stream after a complete one, if there is any.
func (g *gzipStreams) next() error {
	magic, err := g.file.Peek(len(gzipMagic))
	switch {
	case len(magic) == 0:
		return err
	case strings.HasPrefix(gzipMagic, string(magic)):
		return g.begin()
	}
	return dropTrailer(g.file)
}

// dropTrailer reads a file to its end, where its checksum is checked.
func dropTrailer(file io.Reader) error {
	_, err := io.Copy(io.Discard, file)
	return cmp.Or(err, io.EOF)
}

// errAfterBzip2 is how package bzip2 reports a trailer.
const errAfterBzip2 = bzip2.StructuralError("bad magic value in continuation file")

// bzip2Streams reads the streams of a bzip2 file, and drops its trailer.
type bzip2Streams struct {
	file, streams io.Reader
}

func openBzip2(file *bufio.Reader, _ uint64) (io.Reader, error) {
	return &bzip2Streams{file, bzip2.NewReader(file)}, nil
}

func (b *bzip2Streams) Read(p []byte) (int, error) {
	n, err := b.streams.Read(p)
	if err == errAfterBzip2 {
		err = dropTrailer(b.file)
		b.streams = b.file // at its end now
	}
	return n, err
}
