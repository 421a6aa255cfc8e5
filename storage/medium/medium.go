package medium

import (
	"bytes"
	"errors"
	"fmt"

	"ringo/storage/block"
	"ringo/storage/iso9660"
)

// Errors of a disk or an image.
var (
	ErrNone     = errors.New("this is no disk with two images of Ringo")
	ErrTooLarge = errors.New("the image is larger than its place on the disk")
	ErrNotRingo = errors.New("this is no image of Ringo")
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
	p := m.images[slot]
	if uint64(len(image)) > p.size {
		return fmt.Errorf("%w: it has %d bytes, and there are %d", ErrTooLarge, len(image), p.size)
	}
	all := make([]byte, p.size)
	copy(all, image)
	if err := m.write(p.at, all); err != nil {
		return err
	}
	back := make([]byte, p.size)
	if _, err := block.Reader(m.disk).ReadAt(back, int64(p.at)); err != nil {
		return err
	}
	if !bytes.Equal(all, back) {
		return errors.New("the disk to boot from does not hold what was written to it")
	}
	return nil
}

// Check looks whether a file can be started by a boot loader and says that it is Ringo.
func Check(image []byte) error {
	const signature, version = 0x202, 0x20E // of the Linux boot protocol
	if len(image) < 0x1000 || string(image[signature:signature+4]) != "HdrS" {
		return fmt.Errorf("%w: it lacks the header of the Linux boot protocol", ErrNotRingo)
	}
	at := 0x200 + int(image[version]) + int(image[version+1])<<8
	if at >= len(image) || !bytes.HasPrefix(image[at:], []byte("Ringo")) {
		return fmt.Errorf("%w, but of something else that boots", ErrNotRingo)
	}
	return nil
}

// write changes a range of a file. Files begin at multiples of 2048 bytes, and the disk may
// have larger sectors.
func (m *Medium) write(at uint64, p []byte) error {
	sector := max(uint64(m.disk.Info().Sector), 512)
	from, end := at/sector*sector, (at+uint64(len(p))+sector-1)/sector*sector
	all := make([]byte, end-from)
	if len(all) != len(p) {
		if err := block.ReadAt(m.disk, all, from); err != nil {
			return err
		}
	}
	copy(all[at-from:], p)
	if err := block.WriteAt(m.disk, all, from); err != nil {
		return err
	}
	return block.Sync(m.disk)
}
