package medium

import (
	"crypto/sha256"
	"errors"
	"strings"

	"ringo/storage/block"
	"ringo/storage/iso9660"
)

// files returns the locations of a slot's image and, if the disk has room for one, of its driver pack.
func (m *Medium) files(slot int) ([]fileRange, error) {
	at, size, err := iso9660.Find(m.disk, "BOOT/PACK_"+strings.ToUpper(Slots[slot]))
	if errors.Is(err, iso9660.ErrAbsent) {
		return []fileRange{m.images[slot]}, nil
	}
	return []fileRange{m.images[slot], {at, size}}, err
}

// Digest returns the SHA-256 of all that is in a slot, including its boot options.
func (m *Medium) Digest(slot int) (sum [sha256.Size]byte, err error) {
	h := sha256.New()
	err = m.eachPiece(m.images[slot], func(at uint64, buf, inRange []byte) error {
		err := block.ReadAt(m.disk, buf, at)
		h.Write(inRange)
		return err
	})
	return [sha256.Size]byte(h.Sum(nil)), err
}

// CopySlot copies the image and the driver pack into a slot: from a slot of this disk, or of another boot disk of the same
// installation.
func (m *Medium) CopySlot(slot int, from *Medium, fromSlot int) error {
	sources, err1 := from.files(fromSlot)
	targets, err2 := m.files(slot)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	for i, target := range targets {
		if i >= len(sources) || sources[i].size != target.size {
			return errors.New("the two disks were not made of the same stock image")
		}
		buf := make([]byte, 4*pieceSize)
		for at := uint64(0); at < target.size; at += uint64(len(buf)) {
			piece := buf[:min(uint64(len(buf)), target.size-at)]
			if _, err := block.Reader(from.disk).ReadAt(piece, int64(sources[i].at+at)); err != nil {
				return err
			}
			if err := m.writeChecked(fileRange{target.at + at, uint64(len(piece))}, piece); err != nil {
				return err
			}
		}
	}
	return nil
}
