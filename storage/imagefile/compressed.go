package imagefile

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"encoding/binary"
	"io"
	"slices"
	"strings"

	"github.com/klauspost/compress/zstd"
	"github.com/therootcompany/xz"
)

// Kernels and initial RAM disks lie on volumes too, and those are often compressed. They are told
// from compressed disks by the first bytes of their content. The dictionary that a file asks for
// is never allocated: so few bytes cannot refer far back.

const (
	// compressedHead holds the first block of any format; bzip2's has up to 900 kB.
	compressedHead = 1 << 20
	contentHead    = 1024
	zstdMagic      = "\x28\xb5\x2f\xfd"
)

// isBootFile reports whether this begins a cpio archive, an ELF file or a bzImage.
func isBootFile(content []byte) bool {
	return at(0, "070701", "070702", "\x7fELF")(content) || at(0x202, "HdrS")(content)
}

// firstBytes returns what can be read of the content's beginning.
func firstBytes(r io.Reader, err error) []byte {
	if err != nil {
		return nil
	}
	b := make([]byte, contentHead)
	n, _ := io.ReadFull(r, b) // the rest of the file is missing
	return b[:n]
}

func unpackGzip(head []byte) []byte { return firstBytes(gzip.NewReader(bytes.NewReader(head))) }

func unpackBzip2(head []byte) []byte { return firstBytes(bzip2.NewReader(bytes.NewReader(head)), nil) }

// unpackXZ reads the LZMA2 data of the first block under headers with no other filter, no check and
// the smallest dictionary.
func unpackXZ(head []byte) []byte {
	if len(head) <= xzHeaderSize {
		return nil
	}
	data := head[min(xzHeaderSize+(int(head[xzHeaderSize])+1)*4, len(head)):]
	headers := slices.Concat([]byte(xzMagic), appendCRC([]byte{0, 0}), appendCRC([]byte{2, 0, xzLZMA2, 1, 0, 0, 0, 0}))
	stream := bufio.NewReader(io.MultiReader(bytes.NewReader(headers), bytes.NewReader(data)))
	return firstBytes(xz.NewReader(newXZSplitter(stream), 4096))
}

// unpackZstd reads the first frame under a header with a window of one block.
func unpackZstd(head []byte) []byte {
	const window128K = "\x00\x38"
	head = afterSkippable(head)
	var h zstd.Header
	if h.Decode(head) != nil {
		return nil
	}
	frame := io.MultiReader(strings.NewReader(zstdMagic+window128K), bytes.NewReader(head[h.HeaderSize:]))
	d, err := zstd.NewReader(frame, zstd.WithDecoderConcurrency(1), zstd.WithDecoderMaxWindow(128<<10))
	if err != nil {
		return nil
	}
	defer d.Close()
	return firstBytes(d, nil)
}

// afterSkippable leaves out the skippable frame with which pzstd begins a file.
func afterSkippable(head []byte) []byte {
	if len(head) < 8 || binary.LittleEndian.Uint32(head)&^15 != 0x184d2a50 {
		return head
	}
	return head[min(8+uint64(binary.LittleEndian.Uint32(head[4:])), uint64(len(head))):]
}
