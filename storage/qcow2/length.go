package qcow2

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
)

// ErrIncomplete says that the file of an image lacks its end.
var ErrIncomplete = errors.New("the qcow2 image is incomplete")

// CheckLength refuses a file that ends before a table or a cluster that it names. An Image
// cannot tell: the disk that it lies on is longer than the file, and has zeroes there. What else
// is wrong with the file is left to Open.
func CheckLength(file io.ReaderAt, length uint64) error {
	c := lengthCheck{file: file, length: length}
	first, err := c.read("its header", 0, lengthV3) // a file of version 2 has more clusters too
	if err != nil {
		return err
	}
	if err := binary.Read(bytes.NewReader(first), binary.BigEndian, &c.fields); err != nil {
		return err
	}
	if c.Version == 2 {
		c.Incompatible = 0
	}
	if c.Version != 2 && c.Version != 3 || c.ClusterBits < 9 || c.ClusterBits > 21 || c.L1Size > mostTable/8 || c.refuse() != nil {
		return nil
	}
	if err := c.within("its refcount table", c.RefcountOffset, uint64(c.RefcountClusters)*c.cluster()); err != nil {
		return err
	}
	if err := c.tables(); err != nil {
		return err
	}
	return c.lastCompressed()
}

// lengthCheck is the state of CheckLength.
type lengthCheck struct {
	header
	file   io.ReaderAt
	length uint64
	// The compressed cluster that lies last in the file.
	lastAt, lastSize uint64
}

func (c *lengthCheck) within(what string, at, n uint64) error {
	if at > c.length || n > c.length-at {
		return c.missing(what, at)
	}
	return nil
}

func (c *lengthCheck) missing(what string, at uint64) error {
	return fmt.Errorf("%w: the file has %d bytes and ends before the end of %s at byte %d", ErrIncomplete, c.length, what, at)
}

func (c *lengthCheck) read(what string, at, n uint64) ([]byte, error) {
	if err := c.within(what, at, n); err != nil {
		return nil, err
	}
	b := make([]byte, n)
	_, err := io.ReadFull(io.NewSectionReader(c.file, int64(at), int64(n)), b)
	return b, err
}

// tables goes through the L1 table and the L2 tables.
func (c *lengthCheck) tables() error {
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
func (c *lengthCheck) clusters(l2 []byte, from uint64) error {
	for ; len(l2) > 0 && from < c.Size; l2, from = l2[8:], from+c.cluster() {
		switch entry := binary.BigEndian.Uint64(l2); {
		case entry&flagCompressed != 0:
			if at, size := c.compressed(entry); at >= c.lastAt {
				c.lastAt, c.lastSize = at, size
			}
		case entry&flagZero == 0 && entry&offsetMask != 0:
			if err := c.within("a cluster", entry&offsetMask, min(c.cluster(), c.Size-from)); err != nil {
				return err
			}
		}
	}
	return nil
}

// lastCompressed inflates that cluster if the file ends within it: its size is given in whole
// sectors, which it need not fill.
func (c *lengthCheck) lastCompressed() error {
	const what = "a compressed cluster"
	if c.within(what, c.lastAt, c.lastSize) == nil {
		return nil
	}
	packed, err := c.read(what, c.lastAt, c.length-min(c.lastAt, c.length))
	if err != nil {
		return err
	}
	if _, err := io.CopyN(io.Discard, flate.NewReader(bytes.NewReader(packed)), int64(c.cluster())); err != nil {
		return c.missing(what, c.lastAt)
	}
	return nil
}
