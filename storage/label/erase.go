package label

import (
	"bytes"
	"errors"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/part"
)

const (
	placeSize = 1 << 20
	alignment = 4096 // of the labels that are not at the start
)

// Erase removes all labels from a disk and from its partitions, and makes that stable. The table goes last, so that
// another call after a power cut still finds the partitions.
func Erase(d block.Disk) error {
	if table, err := part.Read(d); err == nil { // a broken table leads no other reader to its partitions either
		for _, p := range table.Partitions {
			if err := ErasePartition(d, p); err != nil {
				return err
			}
		}
	}
	return erasePlaces(d)
}

// ErasePartition removes all labels from a partition, which need not be in the disk's table yet.
func ErasePartition(d block.Disk, p part.Partition) error {
	inner, err := p.Open(d)
	if err != nil {
		return err
	}
	return errors.Join(erasePlaces(inner), inner.Close())
}

// Clear overwrites a whole range with zeroes, and makes that stable.
func Clear(d block.Disk, start, size uint64) error {
	buf := make([]byte, placeSize)
	for at := start; at < start+size; at += placeSize {
		if err := zero(d, buf[:min(placeSize, start+size-at)], at); err != nil {
			return fmt.Errorf("erase byte %d: %w", at, err)
		}
	}
	return nil
}

func erasePlaces(d block.Disk) error {
	size := d.Info().Size
	middle, end := size/2/alignment*alignment, size-min(size, placeSize)
	buf := make([]byte, min(size, placeSize))
	for _, at := range []uint64{middle, end, 0} {
		if err := zero(d, buf[:min(placeSize, size-at)], at); err != nil {
			return fmt.Errorf("erase the labels at byte %d: %w", at, err)
		}
	}
	return nil
}

// zero clears a range of the size of buf. It leaves a blank range alone, so that a thin LUN allocates nothing for it.
func zero(d block.Disk, buf []byte, at uint64) error {
	if block.ReadAt(d, buf, at) == nil && bytes.Count(buf, []byte{0}) == len(buf) {
		return nil
	}
	clear(buf)
	if err := block.WriteAt(d, buf, at); err != nil {
		return err
	}
	return block.Sync(d)
}
