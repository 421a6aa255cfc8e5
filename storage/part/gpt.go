package part

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"unicode/utf16"

	"ringo/internal/limits"
	"ringo/storage/block"
)

const (
	gptSignature  = "EFI PART"
	gptRevision   = 0x10000
	gptHeaderSize = 92
	gptEntrySize  = 128
	gptEntries    = 128               // as many as we write
	gptMaxBytes   = limits.GPTEntries // bytes of entries that we read
)

// header is the fields of a GPT's header after its signature. Places are in
// sectors.
type header struct {
	Revision, Size, CRC, _  uint32
	This, Other             uint64
	First, Last             uint64 // usable for partitions
	Disk                    GUID
	Entries                 uint64
	Count, EntrySize, Array uint32 // Array is the checksum of the entries
}

// readGPT takes the first copy that is whole.
func readGPT(d block.Disk) (*Table, error) {
	info := d.Info()
	t, damage := readCopy(d, 1)
	if damage == nil {
		if _, err := readCopy(d, info.Size/uint64(info.Sector)-1); err != nil {
			t.Damage = fmt.Errorf("second copy of the GPT: %w", err)
		}
		return t, nil
	}
	damage = fmt.Errorf("first copy of the GPT: %w", damage)
	t, err := readCopy(d, info.Size/uint64(info.Sector)-1)
	if err != nil {
		return nil, errors.Join(damage, fmt.Errorf("second copy of the GPT: %w", err))
	}
	t.Damage = damage
	return t, nil
}

// readCopy reads the copy whose header is in the given sector.
func readCopy(d block.Disk, sector uint64) (*Table, error) {
	info := d.Info()
	unit := uint64(info.Sector)
	buf := make([]byte, unit)
	if err := block.ReadAt(d, buf, sector*unit); err != nil {
		return nil, err
	}
	h, err := parseHeader(buf, sector, info)
	if err != nil {
		return nil, err
	}
	size := uint64(h.Count) * uint64(h.EntrySize)
	entries := make([]byte, (size+unit-1)/unit*unit)
	if err := block.ReadAt(d, entries, h.Entries*unit); err != nil {
		return nil, err
	}
	entries = entries[:size]
	if sum := crc32.ChecksumIEEE(entries); sum != h.Array {
		return nil, fmt.Errorf("the entries' checksum is %08x, not %08x", sum, h.Array)
	}
	t := &Table{ID: h.Disk}
	for i := range int(h.Count) {
		if p, ok := parseEntry(entries[i*int(h.EntrySize):], unit); ok {
			p.Number = i + 1
			t.Partitions = append(t.Partitions, p)
		}
	}
	return t, check(t.Partitions, h.First*unit, (h.Last+1)*unit)
}

// parseHeader checks all that the entries are found by.
func parseHeader(buf []byte, sector uint64, info block.Info) (*header, error) {
	if string(buf[:8]) != gptSignature {
		return nil, fmt.Errorf("sector %d does not begin with %q", sector, gptSignature)
	}
	h := new(header)
	if err := binary.Read(bytes.NewReader(buf[8:]), binary.LittleEndian, h); err != nil {
		return nil, err
	}
	if h.Size < gptHeaderSize || uint64(h.Size) > uint64(len(buf)) {
		return nil, fmt.Errorf("the header claims %d bytes", h.Size)
	}
	clear(buf[16:20])
	sectors := info.Size / uint64(info.Sector)
	size := uint64(h.Count) * uint64(h.EntrySize)
	switch sum := crc32.ChecksumIEEE(buf[:h.Size]); {
	case sum != h.CRC:
		return nil, fmt.Errorf("the header's checksum is %08x, not %08x", sum, h.CRC)
	case h.Revision>>16 != gptRevision>>16:
		return nil, fmt.Errorf("the header has revision %d.%d; only 1 is known", h.Revision>>16, h.Revision&0xffff)
	case h.This != sector:
		return nil, fmt.Errorf("the header in sector %d says that it is in %d", sector, h.This)
	case h.EntrySize < gptEntrySize || h.EntrySize%8 != 0 || size > gptMaxBytes:
		return nil, fmt.Errorf("%d entries of %d bytes", h.Count, h.EntrySize)
	case h.First > h.Last || h.Last >= sectors || h.Entries >= sectors:
		return nil, fmt.Errorf("the header is of a larger disk: partitions from sector %d to %d of %d", h.First, h.Last, sectors)
	}
	return h, nil
}

// parseEntry reads one entry, and says whether it is used.
func parseEntry(e []byte, unit uint64) (Partition, bool) {
	p := Partition{Type: GUID(e[:16]), ID: GUID(e[16:32]), Attributes: binary.LittleEndian.Uint64(e[48:])}
	first, last := binary.LittleEndian.Uint64(e[32:]), binary.LittleEndian.Uint64(e[40:])
	if p.Type == (GUID{}) {
		return p, false
	}
	if first <= last && last < 1<<50 {
		p.Start, p.Size = first*unit, (last-first+1)*unit
	}
	var name []uint16
	for i := 56; i < gptEntrySize; i += 2 {
		c := binary.LittleEndian.Uint16(e[i:])
		if c == 0 {
			break
		}
		name = append(name, c)
	}
	p.Name = string(utf16.Decode(name))
	return p, true
}
