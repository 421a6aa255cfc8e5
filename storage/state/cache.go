package state

import (
	"encoding/binary"
	"hash/crc32"

	"ringo/storage/block"
)

// The cache is data that may be lost. It is at the end of the first slot, as the spare area is in the second:
//
//	0   RINGOCAC
//	8   CRC-32C of the data
//	12  length of the data
//	16  data
const (
	cacheMagic  = "RINGOCAC"
	cacheHeader = 16
	// cachePiece is how many bytes one write has, so that a change of the text never waits long for the disk.
	cachePiece = 256 << 10
)

// CacheCapacity is the length of the longest data that WriteCache takes.
func (s *Store) CacheCapacity() int { return max(int(s.SpareSize())-cacheHeader, 0) }

func (s *Store) cacheStart() uint64 { return slotSize(s.disk) - s.SpareSize() }

// WriteCache replaces the cache. After an error or a crash the store may have no cache at all.
func (s *Store) WriteCache(data []byte) error {
	if len(data) > s.CacheCapacity() {
		return block.ErrRange
	}
	whole := make([]byte, aligned(uint64(cacheHeader+len(data))))
	copy(whole, cacheMagic)
	binary.LittleEndian.PutUint32(whole[8:], crc32.Checksum(data, castagnoli))
	binary.LittleEndian.PutUint32(whole[12:], uint32(len(data)))
	copy(whole[cacheHeader:], data)
	for at := 0; at < len(whole); at += cachePiece {
		if err := s.writeBehindText(0, whole[at:min(at+cachePiece, len(whole))], uint64(at)); err != nil {
			return err
		}
	}
	return s.flush()
}

// ReadCache returns the cached data. It returns nil if there is no cache, or if it is damaged or unreadable.
func (s *Store) ReadCache() []byte {
	head := make([]byte, unit)
	if block.ReadAt(s.disk, head, s.cacheStart()) != nil || string(head[:len(cacheMagic)]) != cacheMagic {
		return nil
	}
	length := int(binary.LittleEndian.Uint32(head[12:]))
	if length > s.CacheCapacity() {
		return nil
	}
	whole := make([]byte, aligned(uint64(cacheHeader+length)))
	data := whole[cacheHeader : cacheHeader+length]
	if block.ReadAt(s.disk, whole, s.cacheStart()) != nil || crc32.Checksum(data, castagnoli) != binary.LittleEndian.Uint32(head[8:]) {
		return nil
	}
	return data
}
