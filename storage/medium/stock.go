package medium

import (
	"bytes"
	"errors"
	"fmt"

	"ringo/api/errcode"
	"ringo/storage/block"
	"ringo/storage/iso9660"
)

// ErrNotStock says that an image is not the stock one, whose bundle is a file of zeros.
var ErrNotStock = errcode.Invalid.New("this is not the stock image of Ringo, ringo-stock.iso", "")

// maxESP bounds what an uploaded image makes ESP4Kn allocate.
const maxESP = 8 << 20

// Blank reports whether a bundle is empty or all zeroes, as in the stock image.
func Blank(bundle []byte) bool { return bytes.Count(bundle, []byte{0}) == len(bundle) }

// ESP4Kn returns the stock image's EFI system partition for disks with sectors of 4096 bytes.
func ESP4Kn(stock block.Disk) ([]byte, error) {
	at, size, err := iso9660.Find(stock, "BOOT/ESP_4KN")
	if err != nil || size == 0 || size%4096 != 0 || size > maxESP {
		return nil, errors.New("this stock image has no boot loader for sectors of 4096 bytes; use the stock image of the version that the node runs")
	}
	esp := make([]byte, size)
	return esp, block.ReadAt(stock, esp, at)
}

// SetBundle puts a bundle into a copy of the stock image, and turns its boot menu off: noise on a serial
// line must not hold up a node's restart.
func SetBundle(d block.Disk, bundle []byte) error {
	m, err := Open(d)
	if err != nil {
		return ErrNotStock
	}
	at, size, err := iso9660.Find(d, "BOOT/BUNDLE")
	if err != nil {
		return ErrNotStock
	}
	room, head := fileRange{at, size}, make([]byte, min(m.images[0].size, 64<<10))
	blank, err := m.holds(room, nil)
	if err != nil {
		return err
	}
	if _, err := block.Reader(d).ReadAt(head, int64(m.images[0].at)); err != nil {
		return err
	}
	switch {
	case !blank || checkHeader(head) != nil:
		return ErrNotStock
	case uint64(len(bundle))+keySlotSize > size:
		return fmt.Errorf("the node's bundle has %d KiB, and the stock image has room for less than %d; upload its files as volumes", len(bundle)>>10, size>>10)
	}
	if err := m.change(func(v []string) []string { return without(v, varMenu) }); err != nil {
		return err
	}
	return m.write(room, bundle)
}
