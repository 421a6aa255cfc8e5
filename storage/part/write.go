package part

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"unicode/utf16"

	"ringo/storage/block"
)

// Usable is the range of bytes in which Write takes partitions on a disk.
func Usable(d block.Disk) (from, to uint64) {
	info := d.Info()
	unit := uint64(info.Sector)
	around := unit + max(gptEntries*gptEntrySize, unit) // header and entries
	if info.Size < 2*around+2*unit {
		return 0, 0
	}
	return unit + around, info.Size/unit*unit - around
}

// Write replaces the disk's partition table by a GPT. A power cut leaves the old table or the new
// one.
func Write(d block.Disk, t *Table) error {
	info := d.Info()
	from, to := Usable(d)
	if to == 0 {
		return fmt.Errorf("a disk of %d bytes is too small for a GPT", info.Size)
	}
	entries, err := formatEntries(t.Partitions, uint64(info.Sector))
	if err != nil {
		return err
	}
	if err := check(t.Partitions, from, to); err != nil {
		return err
	}
	first := make([]byte, info.Sector)
	if err := block.ReadAt(d, first, 0); err != nil {
		return err
	}
	_, protective, _ := readMBR(first, info)
	last := info.Size/uint64(info.Sector) - 1
	order := []uint64{last, 1}
	if _, err := readCopy(d, 1); err != nil && protective {
		order = []uint64{1, last} // the second copy may be the only whole one
	}
	for _, sector := range order {
		if err := writeCopy(d, t.ID, entries, sector); err != nil {
			return err
		}
	}
	if protective {
		return nil
	}
	// Until here the disk has the table that it had.
	protect(first, last+1)
	if err := block.WriteAt(d, first, 0); err != nil {
		return err
	}
	return block.Sync(d)
}

// formatEntries returns the bytes of all entries.
func formatEntries(list []Partition, unit uint64) ([]byte, error) {
	buf := make([]byte, max(gptEntries*gptEntrySize, unit))
	for _, p := range list {
		name := utf16.Encode([]rune(p.Name))
		switch {
		case p.Number < 1 || p.Number > gptEntries:
			return nil, fmt.Errorf("partition %d: numbers go from 1 to %d", p.Number, gptEntries)
		case p.Type == (GUID{}) || (p.Start|p.Size)%unit != 0:
			return nil, fmt.Errorf("partition %d needs a type, and a place in whole sectors of %d bytes", p.Number, unit)
		case len(name) > 36:
			return nil, fmt.Errorf("partition %d: the name %q is longer than 36 characters", p.Number, p.Name)
		}
		e := buf[(p.Number-1)*gptEntrySize:][:gptEntrySize]
		if GUID(e[:16]) != (GUID{}) {
			return nil, fmt.Errorf("there are two partitions %d", p.Number)
		}
		copy(e, p.Type[:])
		copy(e[16:], p.ID[:])
		binary.LittleEndian.PutUint64(e[32:], p.Start/unit)
		binary.LittleEndian.PutUint64(e[40:], (p.Start+p.Size)/unit-1)
		binary.LittleEndian.PutUint64(e[48:], p.Attributes)
		for i, c := range name {
			binary.LittleEndian.PutUint16(e[56+2*i:], c)
		}
	}
	return buf, nil
}

// writeCopy writes the copy whose header is in the given sector, and makes it
// stable.
func writeCopy(d block.Disk, id GUID, entries []byte, sector uint64) error {
	info := d.Info()
	unit := uint64(info.Sector)
	from, to := Usable(d)
	last := info.Size/unit - 1
	h := header{
		Revision: gptRevision, Size: gptHeaderSize, This: sector, Other: last + 1 - sector,
		First: from / unit, Last: to/unit - 1, Disk: id, Entries: 2,
		Count: gptEntries, EntrySize: gptEntrySize, Array: crc32.ChecksumIEEE(entries[:gptEntries*gptEntrySize]),
	}
	if sector != 1 {
		h.Entries = to / unit
	}
	buf := make([]byte, unit)
	encode := func() {
		var b bytes.Buffer
		b.WriteString(gptSignature)
		_ = binary.Write(&b, binary.LittleEndian, h) // a Buffer never fails
		copy(buf, b.Bytes())
	}
	encode()
	h.CRC = crc32.ChecksumIEEE(buf[:gptHeaderSize])
	encode()
	if err := block.WriteAt(d, entries, h.Entries*unit); err != nil {
		return err
	}
	if err := block.WriteAt(d, buf, sector*unit); err != nil {
		return err
	}
	return block.Sync(d)
}
