package medium

import (
	"encoding/binary"
	"io"
	"slices"
	"strings"
)

const (
	fatEntrySize = 32
	// maxFATReads bounds the search of a volume, which a guest may have written.
	maxFATReads = 256
)

// fatVolume reads the directories of FAT12, FAT16 and FAT32. Offsets are in bytes.
type fatVolume struct {
	r                        io.ReaderAt
	table, data, clusterSize int64
	clusters, bits           int64
	reads                    int
}

// IsFATBoot reports whether a FAT volume has ringo, ringo.efi or ringo.bundle in its root, or below boot or EFI.
// Unreadable sectors are treated as empty.
func IsFATBoot(r io.ReaderAt) bool {
	v, le := &fatVolume{r: r, bits: 32}, binary.LittleEndian
	b := v.read(0, 512)
	field := func(short, long int) int64 {
		if n := le.Uint16(b[short:]); n != 0 {
			return int64(n)
		}
		return int64(le.Uint32(b[long:]))
	}
	sector, rootSize := int64(le.Uint16(b[11:])), int64(le.Uint16(b[17:]))*fatEntrySize
	if v.clusterSize = sector * int64(b[13]); sector%512 != 0 || v.clusterSize == 0 || v.clusterSize > 64<<10 {
		return false
	}
	v.table = sector * int64(le.Uint16(b[14:]))
	root := v.table + int64(b[16])*field(22, 36)*sector
	v.data = root + (rootSize+sector-1)/sector*sector
	v.clusters = (field(19, 32)*sector - v.data) / v.clusterSize
	if rootSize == 0 {
		return v.searchChain(int64(le.Uint32(b[44:])), 0)
	}
	v.bits = 16
	if v.clusters < 4085 {
		v.bits = 12
	}
	return v.search(v.read(root, rootSize), 0)
}

func (v *fatVolume) read(at, size int64) []byte {
	p := make([]byte, size)
	v.reads++
	_, _ = v.r.ReadAt(p, at)
	return p
}

// searchChain searches the directory that begins at a cluster.
func (v *fatVolume) searchChain(cluster int64, depth int) bool {
	for v.reads < maxFATReads {
		cluster &= 1<<min(v.bits, 28) - 1
		if cluster < 2 || cluster >= v.clusters+2 {
			break
		}
		if v.search(v.read(v.data+(cluster-2)*v.clusterSize, v.clusterSize), depth) {
			return true
		}
		bit := cluster * v.bits
		cluster = int64(binary.LittleEndian.Uint32(v.read(v.table+bit/8, 4)) >> (bit % 8))
	}
	return false
}

// search looks for Ringo's files among directory entries. It compares 8.3 names, in which ringo.bundle is RINGO~1.BUN.
func (v *fatVolume) search(entries []byte, depth int) bool {
	const label, directory, deleted = 0x08, 0x10, 0xe5 // entries of long names have the label bit too
	for e := range slices.Chunk(entries, fatEntrySize) {
		name, _, _ := strings.Cut(strings.TrimSpace(string(e[:8])), "~")
		switch {
		case e[0] == 0:
			return false
		case e[0] == deleted || e[0] == '.' || e[11]&label != 0:
		case e[11]&directory == 0:
			if name == "RINGO" && slices.Contains([]string{"   ", "EFI", "BUN"}, string(e[8:11])) {
				return true
			}
		case depth == 1 || depth == 0 && (name == "EFI" || name == "BOOT"):
			if v.searchChain(int64(binary.LittleEndian.Uint16(e[20:]))<<16|int64(binary.LittleEndian.Uint16(e[26:])), depth+1) {
				return true
			}
		}
	}
	return false
}
