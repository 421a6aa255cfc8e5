package medium

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"ringo/api/errcode"
	"ringo/storage/block"
	"ringo/storage/iso9660"
)

// Errors of a disk or an image.
var (
	ErrNone     = errcode.Fallback(errcode.Conflict.New("this is no disk with two images of Ringo", ""))
	ErrTooLarge = errcode.Invalid.New("the image is larger than its place on the disk", "send the smaller build/ringo-release (make release), or the file ringo of a package")
	ErrNotRingo = errcode.Invalid.New("this is no image of Ringo", "send build/ringo-release, or the file ringo of a package")
	ErrDamaged  = errcode.Invalid.New("the image is damaged", "copy or build it again")

	ErrNoPackSlot = errcode.Conflict.New("the disk has no slot for a driver pack", "")
)

// Slots are the names of the two images.
var Slots = [2]string{"a", "b"}

// fileRange is the location of a file on the disk.
type fileRange struct{ at, size uint64 }

// Medium is a disk to boot from.
type Medium struct {
	disk   block.Disk
	images [2]fileRange
	env    fileRange
}

// Open finds the images and the environment block on a disk.
func Open(d block.Disk) (*Medium, error) {
	m := &Medium{disk: d}
	for path, p := range map[string]*fileRange{"BOOT/RINGO_A": &m.images[0], "BOOT/RINGO_B": &m.images[1], "BOOT/GRUB/GRUBENV": &m.env} {
		var err error
		if p.at, p.size, err = iso9660.Find(d, path); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrNone, err)
		}
	}
	if m.env.size != envSize {
		return nil, fmt.Errorf("%w: GRUB's note has %d bytes", ErrNone, m.env.size)
	}
	return m, nil
}

// Other returns the slot that does not have the name; ok is false for an unknown name.
func Other(name string) (slot int, ok bool) {
	switch name {
	case Slots[0]:
		return 1, true
	case Slots[1]:
		return 0, true
	}
	return 0, false
}

// Write puts an image into a slot, and reads it back.
func (m *Medium) Write(slot int, image []byte) error {
	if err := Check(image); err != nil {
		return err
	}
	if err := m.CheckRoom(slot, image); err != nil {
		return err
	}
	return m.writeChecked(m.images[slot], image)
}

// CheckRoom fails unless an image fits a slot.
func (m *Medium) CheckRoom(slot int, image []byte) error {
	if size := m.images[slot].size; uint64(len(image)) > size {
		return fmt.Errorf("%w: it has %d bytes, and there are %d", ErrTooLarge, len(image), size)
	}
	return nil
}

// WritePack puts a driver pack beside the image of a slot, and reads it back. nil leaves no pack there.
func (m *Medium) WritePack(slot int, pack []byte) error {
	at, size, err := iso9660.Find(m.disk, "BOOT/PACK_"+strings.ToUpper(Slots[slot]))
	switch {
	case errors.Is(err, iso9660.ErrAbsent):
		return ErrNoPackSlot
	case err != nil:
		return err
	case uint64(len(pack)) > size:
		return fmt.Errorf("the driver pack has %d bytes, and its slot has %d", len(pack), size)
	}
	return m.writeChecked(fileRange{at, size}, pack)
}

func (m *Medium) writeChecked(r fileRange, content []byte) error {
	if err := m.write(r, content); err != nil {
		return err
	}
	same, err := m.holds(r, content)
	if err == nil && !same {
		err = errors.New("the disk to boot from does not hold what was written to it")
	}
	return err
}

// pieceSize bounds the buffers for a file, whose size an uploaded image may dictate.
const pieceSize = 256 << 10

// eachPiece calls f for the pieces of a range. buf has the whole sectors from an offset on, and inRange
// is the part of them that the range covers. Files begin at multiples of 2048 bytes, and the disk may have
// larger sectors.
func (m *Medium) eachPiece(r fileRange, f func(at uint64, buf, inRange []byte) error) error {
	sector, end := max(uint64(m.disk.Info().Sector), 512), r.at+r.size
	last := (end + sector - 1) / sector * sector
	whole := make([]byte, min(pieceSize, r.size+2*sector))
	for at := r.at / sector * sector; at < end; at += pieceSize {
		buf := whole[:min(pieceSize, last-at)]
		if err := f(at, buf, buf[max(r.at, at)-at:min(end-at, pieceSize)]); err != nil {
			return err
		}
	}
	return nil
}

// write fills a range with content and then zeros, and flushes it.
func (m *Medium) write(r fileRange, content []byte) error {
	err := m.eachPiece(r, func(at uint64, buf, inRange []byte) error {
		if len(inRange) != len(buf) {
			if err := block.ReadAt(m.disk, buf, at); err != nil {
				return err
			}
		}
		n := copy(inRange, content)
		clear(inRange[n:])
		content = content[n:]
		return block.WriteAt(m.disk, buf, at)
	})
	if err != nil {
		return err
	}
	return block.Sync(m.disk)
}

// errDiffers ends a comparison early.
var errDiffers = errors.New("the content differs")

// holds reports whether a range has content and then zeros.
func (m *Medium) holds(r fileRange, content []byte) (bool, error) {
	err := m.eachPiece(r, func(at uint64, buf, inRange []byte) error {
		if err := block.ReadAt(m.disk, buf, at); err != nil {
			return err
		}
		n := min(len(inRange), len(content))
		if !bytes.Equal(inRange[:n], content[:n]) || !Blank(inRange[n:]) {
			return errDiffers
		}
		content = content[n:]
		return nil
	})
	if errors.Is(err, errDiffers) {
		return false, nil
	}
	return err == nil, err
}
