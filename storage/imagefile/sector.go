package imagefile

import (
	"encoding/binary"
	"fmt"
	"io"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
)

// ErrSector says that a guest would not find the partitions of an image.
var ErrSector = errcode.Fallback(errcode.Invalid.Suggest("the image was made for another sector size", remedy.FixSectorsOrUploadRaw))

// CheckSector refuses the content of a disk whose partition table counts in other sectors than
// those that the guest is going to see.
func CheckSector(disk io.ReaderAt, size uint64, sector uint32) error {
	head, err := readAt(disk, 0, min(size, headSize))
	if err != nil {
		return err
	}
	return checkSector(head, size, sector)
}

func checkSector(head []byte, size uint64, sector uint32) error {
	made := tableSector(head, size, sector)
	if made == sector {
		return nil
	}
	return fmt.Errorf("%w: its partition table counts in sectors of %d bytes, and the volumes of this pool have sectors of %d; %s",
		ErrSector, made, sector, otherPool(made))
}

// otherPool is the advice for an image with sectors of a size.
func otherPool(sector uint32) string {
	advice := fmt.Sprintf("take a pool on a disk with sectors of %d bytes", sector)
	if sector == 512 {
		return advice + ", or one that was created with sector: 512"
	}
	return advice + " that was created without sector: 512"
}

// tableSector is the sector size that a disk's partition table was made for, or likely if it
// may be that.
func tableSector(head []byte, size uint64, likely uint32) uint32 {
	for _, sector := range []uint32{likely, 512, 4096} {
		if at(int(sector), "EFI PART")(head) { // a GPT's header is the second sector
			return sector
		}
	}
	// An MBR does not say, but its partitions end within the disk.
	if end := mbrEnd(head); end*512 <= size && end*uint64(likely) > size {
		return 512
	}
	return likely
}

// mbrEnd is the sector behind the last partition of an MBR; 0 if there is none.
func mbrEnd(head []byte) (end uint64) {
	if !at(510, "\x55\xaa")(head) || isBootFile(head) {
		return 0
	}
	for entry := head[446:510]; len(entry) > 0; entry = entry[16:] {
		if entry[0]&0x7f != 0 { // no status, so this is boot code
			return 0
		}
		if entry[4] != 0 {
			end = max(end, uint64(binary.LittleEndian.Uint32(entry[8:]))+uint64(binary.LittleEndian.Uint32(entry[12:])))
		}
	}
	return end
}
