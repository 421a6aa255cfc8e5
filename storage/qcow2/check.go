package qcow2

import (
	"bufio"
	"bytes"
	"cmp"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"math"

	"ringo/api/errcode"
	"ringo/internal/limits"
	"ringo/storage/block"
)

// ErrIncomplete says that the file of an image lacks its end.
var ErrIncomplete = errcode.Fallback(errcode.Invalid.New("the qcow2 image is incomplete", "download or copy the image again"))

// CheckOptions say how far Check goes.
type CheckOptions struct {
	// Inflate has it decompress every compressed cluster, each once. Clusters that overlap so
	// that they take more bytes than the file has are refused: the work follows its length.
	Inflate bool
	// Unshared refuses an image whose clusters take more bytes than the file has. That is for one
	// that is going to be copied, where a cluster takes room each time that it is named.
	Unshared bool
	// Passed has the backing files, by their first byte, whose own tables have passed with these
	// options. If it is not nil, Check adds to it, and goes through a file only once.
	Passed map[*byte]bool
	// Backing gives a backing file by its name. Without it, backing files are not checked.
	Backing func(name string) ([]byte, error)

	depth int
	start *byte // of a backing file
}

// Check refuses a file that Open would refuse, one whose tables cannot be followed, and one that
// ends before a table or a cluster that it names. An Image cannot tell the last: the disk that it
// lies on is longer than the file, and has zeroes there.
func Check(file io.ReaderAt, length uint64, o CheckOptions) error {
	c := fileCheck{CheckOptions: o, file: file, length: length, inflated: map[[2]uint64]bool{}}
	if err := c.within("its header", 0, lengthV3); err != nil { // a file of version 2 has more clusters too
		return err
	}
	var err error
	if c.header, err = parseHeader(block.Info{Size: math.MaxInt64, Sector: 512}, featuresKnown, c.readStart); err != nil {
		return err
	}
	if !o.Passed[o.start] {
		for _, step := range []func() error{c.refcounts, c.tables, c.lastCompressed} {
			if err := step(); err != nil {
				return err
			}
		}
	}
	if o.Passed != nil && o.start != nil {
		o.Passed[o.start] = true
	}
	return c.backing()
}

// fileCheck is the state of Check.
type fileCheck struct {
	*header
	CheckOptions
	file   io.ReaderAt
	length uint64
	// The compressed cluster that lies last in the file.
	lastAt, lastSize uint64
	claimed          uint64 // the least bytes that the clusters so far take

	inflated map[[2]uint64]bool // by offset and size
	consumed uint64             // bytes of the file that they take together
	input    *bufio.Reader
	output   io.ReadCloser
}

// readStart reads the beginning of the file, and leaves p as it is behind its end.
func (c *fileCheck) readStart(p []byte) error {
	b, err := c.read("its header", 0, min(c.length, uint64(len(p))))
	copy(p, b)
	return err
}

// aligned refuses an offset that is not cluster-aligned.
func (h *header) aligned(what string, at uint64) error {
	if at%h.cluster() != 0 {
		return fmt.Errorf("%w: %s at byte %d, where no cluster begins", ErrCorrupt, what, at)
	}
	return nil
}

// refcounts goes through the refcount table. Without its blocks, writes would take clusters
// that are in use.
func (c *fileCheck) refcounts() error {
	table, err := c.read("its refcount table", c.RefcountOffset, uint64(c.RefcountClusters)*c.cluster())
	for ; err == nil && len(table) > 0; table = table[8:] {
		if at := binary.BigEndian.Uint64(table) &^ 511; at != 0 {
			err = cmp.Or(c.aligned("a refcount block", at), c.within("a refcount block", at, c.cluster()))
		}
	}
	return err
}

// backing checks the images below this one.
func (c *fileCheck) backing() error {
	if c.backingName == "" || c.Backing == nil {
		return nil
	}
	if err := c.refuseBacking(c.depth); err != nil {
		return err
	}
	file, err := c.Backing(c.backingName)
	if err == nil && c.backingFormat == "qcow2" {
		below := c.CheckOptions
		below.depth++
		if len(file) > 0 {
			below.start = &file[0]
		}
		err = Check(bytes.NewReader(file), uint64(len(file)), below)
	}
	if err != nil {
		return fmt.Errorf("backing file %s: %w", limits.Quote(c.backingName), err)
	}
	return nil
}

func (c *fileCheck) within(what string, at, n uint64) error {
	if at > c.length || n > c.length-at {
		return c.missing(what, at)
	}
	return nil
}

func (c *fileCheck) missing(what string, at uint64) error {
	return fmt.Errorf("%w: the file has %d bytes and ends before the end of %s at byte %d", ErrIncomplete, c.length, what, at)
}

func (c *fileCheck) read(what string, at, n uint64) ([]byte, error) {
	if err := c.within(what, at, n); err != nil {
		return nil, err
	}
	b := make([]byte, n)
	_, err := io.ReadFull(io.NewSectionReader(c.file, int64(at), int64(n)), b)
	return b, err
}

// tables goes through the L1 table and the L2 tables.
func (c *fileCheck) tables() error {
	l1, err := c.read("its L1 table", c.L1Offset, uint64(c.L1Size)*8)
	if err != nil {
		return err
	}
	room := c.length / c.cluster() // bounds the work for tables that are named again and again
	for i := range uint64(c.L1Size) {
		at := binary.BigEndian.Uint64(l1[8*i:]) & offsetMask
		if at == 0 {
			continue
		}
		if err := c.aligned("an L2 table", at); err != nil {
			return err
		}
		l2, err := c.read("an L2 table", at, c.cluster())
		if err != nil {
			return err
		}
		if room == 0 {
			return fmt.Errorf("%w: it has more L2 tables than clusters", ErrCorrupt)
		}
		room--
		if err := c.clusters(l2, i*c.cluster()*(c.cluster()/8)); err != nil {
			return err
		}
	}
	return nil
}

// clusters goes through an L2 table that describes the disk from a byte on.
func (c *fileCheck) clusters(l2 []byte, from uint64) error {
	for ; len(l2) > 0 && from < c.Size; l2, from = l2[8:], from+c.cluster() {
		switch entry := binary.BigEndian.Uint64(l2); {
		case entry&flagCompressed != 0:
			at, size := c.compressed(entry)
			if at >= c.lastAt {
				c.lastAt, c.lastSize = at, size
			}
			c.claimed += c.leastCompressed()
			if c.Inflate {
				if err := c.inflate(at, size); err != nil {
					return err
				}
			}
		case entry&flagZero == 0 && entry&offsetMask != 0:
			at := entry & offsetMask
			if err := cmp.Or(c.aligned("a cluster", at), c.within("a cluster", at, min(c.cluster(), c.Size-from))); err != nil {
				return err
			}
			c.claimed += min(c.cluster(), c.Size-from)
		}
	}
	if c.Unshared && c.claimed > c.length {
		return fmt.Errorf("%w: its clusters overlap, and take more than the %d bytes of the file", ErrCorrupt, c.length)
	}
	return nil
}

// lastCompressed inflates that cluster if the file ends within it: its size is given in whole
// sectors, which it need not fill.
func (c *fileCheck) lastCompressed() error {
	if c.within("", c.lastAt, c.lastSize) == nil {
		return nil
	}
	return c.inflate(c.lastAt, c.lastSize)
}

// inflate decompresses a cluster, unless it has done so already.
func (c *fileCheck) inflate(at, size uint64) error {
	const what = "a compressed cluster"
	if c.inflated[[2]uint64{at, size}] {
		return nil
	}
	c.inflated[[2]uint64{at, size}] = true
	if err := c.within(what, at, 0); err != nil {
		return err
	}
	// The size may be far more than the stream takes, so it is read only as far as it is used.
	packed := io.NewSectionReader(c.file, int64(at), int64(min(size, c.length-at)))
	if c.input == nil {
		c.input = bufio.NewReader(nil)
		c.output = flate.NewReader(c.input)
	}
	c.input.Reset(packed)
	_ = c.output.(flate.Resetter).Reset(c.input, nil) // it never fails
	_, err := io.CopyN(io.Discard, c.output, int64(c.cluster()))
	if corrupt := new(flate.CorruptInputError); errors.As(err, corrupt) || err == io.EOF || err == io.ErrUnexpectedEOF {
		return cmp.Or(c.within(what, at, size), fmt.Errorf("%w: the compressed cluster at %d: %v", ErrCorrupt, at, err))
	}
	if err != nil {
		return err // of the file
	}
	read, _ := packed.Seek(0, io.SeekCurrent)
	c.consumed += uint64(read) - uint64(c.input.Buffered())
	if c.consumed > c.length {
		return fmt.Errorf("%w: its compressed clusters overlap, and take more than the %d bytes of the file", ErrCorrupt, c.length)
	}
	return nil
}
