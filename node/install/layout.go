package install

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"ringo/node/seal"
	"ringo/storage/block"
	"ringo/storage/label"
	"ringo/storage/medium"
	"ringo/storage/part"
	"ringo/storage/ram"
)

// isoStart is where an ISO 9660 file system begins; partition tables fit in front of it.
const isoStart = 32 << 10

// layout is the partitions of an installed disk.
type layout struct {
	table       part.Table
	state, pool part.Partition
	key         *seal.Key // encrypts these two; nil unless the node is sealed
	// The first bootSize bytes of boot are the boot medium: of the stock image, or of another installed disk.
	boot     block.Disk
	bootSize uint64
	// A disk with sectors of 4096 bytes gets an EFI system partition of its own behind the image.
	esp   []byte
	espAt uint64
}

// layOut returns the partitions of the stock image, followed by the partitions for the state and the pool.
func layOut(image []byte, d block.Disk, key *seal.Key) (*layout, error) {
	notStock := fmt.Errorf("%w: %w", ErrRefused, medium.ErrNotStock)
	if len(image) < mib || len(image) > MaxImage || len(image)%sector != 0 {
		return nil, notStock
	}
	stock := ram.NewBytes(image, true)
	t, err := part.Read(stock)
	if err != nil || t.MBR {
		return nil, notStock
	}
	l := &layout{table: part.Table{ID: part.NewGUID()}, boot: stock, bootSize: uint64(len(image)), key: key}
	if d.Info().Sector == sector {
		for _, p := range t.Partitions {
			p.ID = part.NewGUID()
			l.table.Partitions = append(l.table.Partitions, p)
		}
	} else {
		if l.esp, err = medium.ESP4Kn(stock); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrRefused, err)
		}
		if l.espAt = (uint64(len(image)) + mib - 1) &^ (mib - 1); l.espAt+uint64(len(l.esp)) > MaxImage {
			return nil, notStock
		}
		l.add("Ringo boot", part.LinuxData, isoStart, l.espAt-isoStart)
		l.add("EFI system", part.EFISystem, l.espAt, uint64(len(l.esp)))
	}
	l.addOwn(d)
	return l, nil
}

// copyLayout returns the layout for a disk that gets the boot medium of an installed disk.
func copyLayout(source block.Disk, t *part.Table, d block.Disk, key *seal.Key) *layout {
	l := &layout{table: part.Table{ID: part.NewGUID()}, boot: source, bootSize: MaxImage, key: key}
	for _, p := range t.Partitions {
		p.ID = part.NewGUID()
		if p.Start+p.Size <= MaxImage {
			l.table.Partitions = append(l.table.Partitions, p)
		}
	}
	l.addOwn(d)
	return l
}

// addOwn appends the partitions of the state and the pool.
func (l *layout) addOwn(d block.Disk) {
	_, end := part.Usable(d)
	state, pool := part.RingoState, part.RingoPool
	if l.key != nil {
		state, pool = part.RingoSealedState, part.RingoSealedPool
	}
	l.state = l.add("Ringo state", state, MaxImage, stateSize)
	l.pool = l.add("Ringo pool", pool, MaxImage+stateSize, end&^(mib-1)-MaxImage-stateSize)
}

// add appends a partition with the next number.
func (l *layout) add(name string, kind part.GUID, start, size uint64) part.Partition {
	p := part.Partition{Number: 1, Type: kind, ID: part.NewGUID(), Name: name, Start: start, Size: size}
	for _, other := range l.table.Partitions {
		p.Number = max(p.Number, other.Number+1)
	}
	l.table.Partitions = append(l.table.Partitions, p)
	return p
}

// erase removes all labels. The new partitions may have some from an installation whose table is gone.
func (l *layout) erase(d block.Disk) error {
	err := errors.Join(label.Erase(d), label.ErasePartition(d, l.state), label.ErasePartition(d, l.pool))
	if err != nil || l.key == nil {
		return err
	}
	// An earlier installation has had its bundle and its settings here, in plaintext.
	return label.Clear(d, 0, MaxImage+stateSize)
}

// writeBoot writes the boot medium. The partition table and the boot code come last, so that half an
// installation is not booted.
func (l *layout) writeBoot(d block.Disk) error {
	buf := make([]byte, mib)
	for at, _ := part.Usable(d); at < l.bootSize; at += mib {
		piece := buf[:min(mib, l.bootSize-at)]
		if err := block.ReadAt(l.boot, piece, at); err != nil {
			return err
		}
		if err := writeChecked(d, piece, at); err != nil {
			return err
		}
	}
	if err := writeChecked(d, l.esp, l.espAt); err != nil {
		return err
	}
	if err := part.Write(d, &l.table); err != nil || d.Info().Sector != sector { // no BIOS boots such a disk
		return err
	}
	if err := block.ReadAt(l.boot, buf[:sector], 0); err != nil {
		return err
	}
	return writeChecked(d, bootSector(buf, d.Info().Size), 0)
}

// bootSector returns the image's boot sector, with its protective partition extended to a disk of the given size.
func bootSector(image []byte, size uint64) []byte {
	const entries, entrySize, protective = 446, 16, 0xEE
	first := bytes.Clone(image[:sector])
	for e := range slices.Chunk(first[entries:entries+4*entrySize], entrySize) {
		if e[4] == protective {
			binary.LittleEndian.PutUint32(e[12:], uint32(min(size/sector-1, 1<<32-1)))
		}
	}
	return first
}

// writeChecked writes, flushes and reads back. It fills the last sector with zeros.
func writeChecked(d block.Disk, p []byte, at uint64) error {
	back := make([]byte, min(mib, len(p)+sector4Kn))
	for piece := range slices.Chunk(p, mib) {
		if short := -len(piece) & int(d.Info().Sector-1); short != 0 {
			piece = slices.Concat(piece, make([]byte, short))
		}
		if err := errors.Join(block.WriteAt(d, piece, at), block.Sync(d), block.ReadAt(d, back[:len(piece)], at)); err != nil {
			return err
		}
		if !bytes.Equal(piece, back[:len(piece)]) {
			return fmt.Errorf("the disk does not hold what was written at byte %d", at)
		}
		at += uint64(len(piece))
	}
	return nil
}
