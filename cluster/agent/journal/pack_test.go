package journal

import (
	"encoding/binary"
	"hash/crc32"
)

// pack leaves out the units of a disk that are empty.
func pack(data []byte) []byte {
	var p []byte
	for at := 0; at < len(data); at += blockSize {
		end := at + blockSize
		for end > at && data[end-1] == 0 {
			end--
		}
		if end > at {
			p = binary.LittleEndian.AppendUint32(p, uint32(at))
			p = binary.LittleEndian.AppendUint32(p, uint32(end-at))
			p = append(p, data[at:end]...)
		}
	}
	return p
}

func unpack(p []byte) []byte {
	data := make([]byte, MinSize)
	for len(p) > 0 {
		at, n := binary.LittleEndian.Uint32(p), binary.LittleEndian.Uint32(p[4:])
		copy(data[at:], p[8:8+n])
		p = p[8+n:]
	}
	return data
}

// seal makes the checksum of a record without content right again.
func seal(r []byte) {
	binary.LittleEndian.PutUint32(r[8:], crc32.Checksum(r[12:headerSize], castagnoli))
}
