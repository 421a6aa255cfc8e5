package lvm

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"ringo/storage/block"
)

// Errors of Open.
var (
	ErrNone    = errors.New("LVM does not use this disk")
	ErrDamaged = errors.New("what LVM has written of its volumes is damaged")
)

// Group is a volume group.
type Group struct {
	Name    string
	Volumes []Volume
}

// Volume is a logical volume.
type Volume struct {
	Name string
	// Disk has its content, read-only. If it is nil, Why has the reason.
	Disk *Disk
	Why  string
}

const (
	sector      = 512
	labelled    = 4   // sectors, one of which has the label
	headerBytes = 512 // of a metadata area
	areaMagic   = " LVM2 x[5A%r0N*>"
	areaIgnored = 1
)

// sum is LVM's checksum: CRC-32 without the inversions, from a number of its own on.
func sum(b []byte) uint32 { return ^crc32.Update(^uint32(0xf597a6cf), crc32.IEEETable, b) }

// Open reads which volumes are on a disk. Where LVM has none, the error is ErrNone.
func Open(d block.Disk) (*Group, error) {
	b := make([]byte, labelled*sector)
	if d.Info().Size < uint64(len(b)) {
		return nil, ErrNone
	}
	read := block.Reader(d)
	if _, err := read.ReadAt(b, 0); err != nil {
		return nil, err
	}
	le := binary.LittleEndian
	for ; len(b) > 0; b = b[sector:] {
		if bytes.HasPrefix(b, []byte("LABELONE")) && string(b[24:32]) == "LVM2 001" {
			break
		}
	}
	if len(b) == 0 {
		return nil, ErrNone
	}
	b = b[:sector]
	header := le.Uint32(b[20:])
	if sum(b[20:]) != le.Uint32(b[16:]) || header > sector-40 {
		return nil, fmt.Errorf("%w: its label", ErrDamaged)
	}
	b = b[header:]
	id, list := string(b[:32]), b[40:]
	// Two lists of locations follow: data areas and metadata areas.
	_, list = readLocations(list)
	areas, _ := readLocations(list)
	err := fmt.Errorf("%w: there is no description", ErrDamaged)
	for _, at := range areas {
		var text string
		if text, err = readMetadata(d, at); err == nil {
			return group(d, text, id)
		}
	}
	return nil, err
}

// readLocations reads a list of locations, and returns the bytes after it.
func readLocations(b []byte) (list []uint64, rest []byte) {
	for len(b) >= 16 {
		at := binary.LittleEndian.Uint64(b)
		b = b[16:]
		if at == 0 {
			break
		}
		list = append(list, at)
	}
	return list, b
}

// readMetadata reads the newest metadata text of the area at an offset. The area is a ring buffer
// after its header.
func readMetadata(d block.Disk, at uint64) (string, error) {
	size := d.Info().Size
	if at > size || size-at < headerBytes {
		return "", fmt.Errorf("%w: a description at %#x", ErrDamaged, at)
	}
	h := make([]byte, headerBytes)
	read := block.Reader(d)
	if _, err := read.ReadAt(h, int64(at)); err != nil {
		return "", err
	}
	le := binary.LittleEndian
	if string(h[4:20]) != areaMagic || sum(h[4:]) != le.Uint32(h) {
		return "", fmt.Errorf("%w: the area at %#x", ErrDamaged, at)
	}
	area, from, n := le.Uint64(h[32:]), le.Uint64(h[40:]), le.Uint64(h[48:])
	if area > size-at || area <= headerBytes || from < headerBytes || from >= area || n == 0 || n > min(maxText, area-headerBytes) || le.Uint32(h[60:])&areaIgnored != 0 {
		return "", fmt.Errorf("%w: the area at %#x has no description that can be read", ErrDamaged, at)
	}
	text := make([]byte, n)
	first := min(n, area-from)
	if _, err := read.ReadAt(text[:first], int64(at+from)); err != nil {
		return "", err
	}
	if first < n {
		if _, err := read.ReadAt(text[first:], int64(at+headerBytes)); err != nil {
			return "", err
		}
	}
	if sum(text) != le.Uint32(h[56:]) {
		return "", fmt.Errorf("%w: the description at %#x", ErrDamaged, at+from)
	}
	return strings.TrimRight(string(text), "\x00"), nil
}
