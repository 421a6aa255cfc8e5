package imagefile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// ErrTruncated says that a raw image is shorter than its own content tells.
var ErrTruncated = errcode.Fallback(errcode.Invalid.Suggest("the disk image is incomplete", remedy.CopyAgainOrUploadRaw))

// checkLength refuses a raw image that ends before its GPT, its MBR or its ISO 9660 volume does.
func checkLength(head []byte, length uint64) error {
	what, size := "GPT", gptSize(head)
	if size == 0 { // the MBR before a GPT only protects it, and may claim any size
		what, size = "MBR partition table", mbrSize(head)
	}
	if iso := isoSize(head); iso > size {
		what, size = "ISO 9660 volume descriptor", iso
	}
	if size > length {
		return fmt.Errorf("%w: the file has %d bytes, and its %s describes %d", ErrTruncated, length, what, size)
	}
	return nil
}

// gptSize is where the backup header of a GPT ends; 0 without a valid primary header.
func gptSize(head []byte) uint64 {
	const shortest = 92
	for _, sector := range []int{512, 4096} {
		if len(head) < sector+shortest || !at(sector, "EFI PART")(head) {
			continue
		}
		h := bytes.Clone(head[sector:min(2*sector, len(head))])
		n, sum, backup := binary.LittleEndian.Uint32(h[12:]), binary.LittleEndian.Uint32(h[16:]), binary.LittleEndian.Uint64(h[32:])
		clear(h[16:20])
		if n >= shortest && n <= uint32(len(h)) && crc32.ChecksumIEEE(h[:n]) == sum && backup < 1<<50 {
			return (backup + 1) * uint64(sector)
		}
	}
	return 0
}

// mbrSize is the least size of a disk with the partitions of this MBR, or 0.
func mbrSize(head []byte) uint64 {
	const protective = "\xee"
	for entry := 446; entry < 510; entry += 16 {
		if at(entry+4, protective)(head) {
			return 0
		}
	}
	return mbrEnd(head) * 512
}

// isoSize is the size that the primary volume descriptor of ISO 9660 gives, or 0.
func isoSize(head []byte) uint64 {
	const first, descriptor = 32 << 10, 2048
	for i := first; i+132 <= len(head) && at(i+1, "CD001")(head); i += descriptor {
		// Numbers are there in both byte orders.
		d := head[i:]
		if blocks := binary.LittleEndian.Uint32(d[80:]); d[0] == 1 && blocks == binary.BigEndian.Uint32(d[84:]) {
			return uint64(blocks) * uint64(binary.LittleEndian.Uint16(d[128:]))
		}
	}
	return 0
}
