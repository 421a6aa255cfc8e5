package medium

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"hash/crc32"
)

// Fields of the Linux boot protocol's header, by their offsets in an image.
const (
	setupSectsAt    = 0x1f1
	syssizeAt       = 0x1f4
	signatureAt     = 0x202
	versionAt       = 0x20e
	payloadOffsetAt = 0x248
	payloadLengthAt = 0x24c
)

// Check returns an error unless a file is a whole image of Ringo. A release image names its
// payload in the header, and the payload ends with its CRC-32 (boot/entry).
func Check(image []byte) error {
	if err := checkHeader(image); err != nil {
		return err
	}
	field := func(at int) uint64 { return uint64(binary.LittleEndian.Uint32(image[at:])) }
	setup, size := setupSize(image), uint64(len(image))
	if whole := wholeSize(image); size < whole {
		return fmt.Errorf("%w: it has %d of its %d bytes", ErrDamaged, size, whole)
	}
	at, n := setup+field(payloadOffsetAt), field(payloadLengthAt)
	if n == 0 {
		return nil
	}
	if sum := at + n - crc32.Size; n < crc32.Size || at+n > size || crc32.ChecksumIEEE(image[at:sum]) != binary.LittleEndian.Uint32(image[sum:]) {
		return fmt.Errorf("%w: its checksum is wrong", ErrDamaged)
	}
	return nil
}

// checkHeader returns an error unless the start of a file says that it is Ringo, and that a boot loader can start it.
func checkHeader(image []byte) error {
	if len(image) < 0x1000 || !bytes.HasPrefix(image[signatureAt:], []byte("HdrS")) {
		return fmt.Errorf("%w: it lacks the header of the Linux boot protocol", ErrNotRingo)
	}
	at := 0x200 + int(binary.LittleEndian.Uint16(image[versionAt:]))
	if at >= len(image) || !bytes.HasPrefix(image[at:], []byte("Ringo")) {
		return fmt.Errorf("%w, but of something else that boots", ErrNotRingo)
	}
	return nil
}
