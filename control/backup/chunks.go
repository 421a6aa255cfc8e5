package backup

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"runtime"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"

	"ringo/internal/limits"
)

const (
	// chunkSize is how many bytes of a disk a chunk has.
	chunkSize = 1 << 20
	// chunkRoom is the capacity of a chunk's buffer. Spare room after the data lets zstd copy whole vectors.
	chunkRoom = chunkSize + 64
	// pageLength is how many chunks a page of an index names, and pageSpan how many bytes of the disk.
	pageLength = 4096
	pageSpan   = pageLength * chunkSize
	pageSize   = pageLength * sha256.Size
	// damagedSuffix ends the name of a chunk that was set aside.
	damagedSuffix = ".damaged"
)

// Sum is the SHA-256 of a chunk's content, and its name. The zero Sum stands for zeroes, which are not stored.
type Sum [sha256.Size]byte

// MarshalText returns the sum in hexadecimal, and nothing for zeroes.
func (s Sum) MarshalText() ([]byte, error) {
	if s == (Sum{}) {
		return nil, nil
	}
	return hex.AppendEncode(nil, s[:]), nil
}

// UnmarshalText is the reverse.
func (s *Sum) UnmarshalText(text []byte) error {
	*s = (Sum{})
	if len(text) != 0 && len(text) != 2*len(s) {
		return fmt.Errorf("%.80q is not a SHA-256 sum", text)
	}
	_, err := hex.Decode(s[:], text)
	return err
}

func (s Sum) path() string {
	name := hex.EncodeToString(s[:])
	return path.Join(chunksDir, name[:2], name)
}

var (
	zeroChunk = sync.OnceValue(func() []byte { return make([]byte, chunkSize) })
	decoder   = sync.OnceValue(func() *zstd.Decoder { return newFileDecoder(workers()) })
	// The encoder is not made by an initializer, which would link it into the node's image.
	encoderOnce sync.Once
	theEncoder  *zstd.Encoder
)

// workers returns how many chunks of a folder are written, or read ahead, at once.
func workers() int { return min(max(runtime.GOMAXPROCS(0), 4), 32) }

func encoder() *zstd.Encoder {
	encoderOnce.Do(func() {
		theEncoder, _ = zstd.NewWriter(nil, zstd.WithEncoderConcurrency(workers()), zstd.WithWindowSize(chunkSize)) // the options are valid
	})
	return theEncoder
}

// newFileDecoder returns a decoder for the files of chunks. Its DecodeAll never grows the buffer, which
// it would do for each frame of a damaged file.
func newFileDecoder(concurrency int) *zstd.Decoder {
	return newDecoder(concurrency, zstd.WithDecodeAllCapLimit(true))
}

func newDecoder(concurrency int, more ...zstd.DOption) *zstd.Decoder {
	d, _ := zstd.NewReader(nil, append(more, zstd.WithDecoderConcurrency(concurrency), zstd.WithDecoderMaxMemory(8*chunkSize))...) // the options are valid
	return d
}

// unpack decompresses the file of a chunk into buf, and compares it with its sum.
func (s Sum) unpack(d *zstd.Decoder, packed, buf []byte) ([]byte, error) {
	data, err := d.DecodeAll(packed, buf[:0])
	if err != nil || sha256.Sum256(data) != s {
		return nil, fmt.Errorf("%w: %s has another checksum", ErrDamaged, s.path())
	}
	return data, nil
}

func (s Sum) checkSize(data []byte, size int) error {
	if len(data) != size {
		return fmt.Errorf("%w: %s has %d bytes instead of %d", ErrDamaged, s.path(), len(data), size)
	}
	return nil
}

func sumOf(data []byte) Sum {
	if bytes.Equal(data, zeroChunk()[:len(data)]) {
		return Sum{}
	}
	return sha256.Sum256(data)
}

// chunks is the content-addressed store of a folder.
type chunks struct {
	files files

	mu       sync.Mutex      // guards unsynced, and is held by sync
	unsynced map[string]bool // directories whose names may not be stable
}

func newChunks(f files) *chunks { return &chunks{files: f, unsynced: map[string]bool{}} }

// put stores a chunk unless an intact copy is there, and returns how many bytes it has written.
func (c *chunks) put(data []byte) (s Sum, stored uint64, err error) {
	if s = sumOf(data); s == (Sum{}) {
		return s, 0, nil
	}
	name := s.path()
	if !c.has(name, data) {
		packed := encoder().EncodeAll(data, nil)
		if err = c.files.MakeDir(path.Dir(name)); err == nil {
			stored, err = uint64(len(packed)), replace(c.files, name, packed)
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.unsynced[path.Dir(name)] = true // also of one that another command has just written
	return s, stored, err
}

// has reports whether the file of a chunk can be read, and has its content.
func (c *chunks) has(name string, data []byte) bool {
	packed, err := c.files.Read(name)
	if err != nil {
		return false
	}
	stored, err := decoder().DecodeAll(packed, make([]byte, 0, chunkRoom))
	return err == nil && bytes.Equal(stored, data)
}

// sync makes the chunks stable that put has returned.
func (c *chunks) sync() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.unsynced) == 0 {
		return nil
	}
	for _, dir := range append(slices.Sorted(maps.Keys(c.unsynced)), chunksDir, ".") {
		if err := c.files.SyncDir(dir); err != nil {
			return err
		}
	}
	clear(c.unsynced)
	return nil
}

// check fails if a chunk is missing. It does not read it.
func (c *chunks) check(s Sum) error {
	n, err := c.files.Size(s.path())
	if errors.Is(err, fs.ErrNotExist) || err == nil && n == 0 {
		return fmt.Errorf("%w: %s is missing", ErrDamaged, s.path())
	}
	return err
}

// get reads a chunk of a size, and compares it with its sum. It sets a damaged one aside, so that the
// next backup with that content stores it again.
func (c *chunks) get(s Sum, size int) ([]byte, error) {
	if s == (Sum{}) {
		return zeroChunk()[:size:size], nil
	}
	packed, err := c.files.Read(s.path())
	var data []byte
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, Missing(s.path())
	case errors.Is(err, limits.ErrTooLarge):
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	case err != nil:
		return nil, err
	default:
		data, err = s.unpack(decoder(), packed, make([]byte, 0, chunkRoom)) // also for a page: an intact chunk is never set aside
	}
	if err != nil {
		_ = c.files.Rename(s.path(), s.path()+damagedSuffix) // the folder may be read-only
		return nil, err
	}
	return data, s.checkSize(data, size)
}

// page is a part of a disk's index: the sums of its chunks, one after the other. It is stored as a chunk.
type page []byte

func (p page) at(i uint64) *Sum { return (*Sum)(p[i*sha256.Size:]) }

// walk calls f with each page of an index, and with each chunk that a page names, unless it is zeroes. It
// leaves out the chunks of a page for which f returns false, and a page that the index names again.
func (c *chunks) walk(index []Sum, f func(s Sum, size int) (bool, error)) error {
	seen := map[Sum]bool{{}: true}
	for _, s := range index {
		if seen[s] {
			continue
		}
		seen[s] = true
		if enter, err := f(s, pageSize); err != nil {
			return err
		} else if !enter {
			continue
		}
		p, err := c.get(s, pageSize)
		for i := uint64(0); i < pageLength && err == nil; i++ {
			if chunk := *page(p).at(i); chunk != (Sum{}) {
				_, err = f(chunk, chunkSize)
			}
		}
		if err != nil {
			return err
		}
	}
	return nil
}
