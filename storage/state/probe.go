package state

import "ringo/storage/block"

// Probe reports whether a disk has a store's header, and the length of the longest text that a
// header announces. It reads no text, so it suits untrusted disks.
func Probe(d block.Disk) (found bool, length uint64, err error) {
	if d.Info().Size < MinSize {
		return false, 0, nil
	}
	h := make([]byte, unit)
	for _, at := range []uint64{0, slotSize(d)} {
		if err := block.ReadAt(d, h, at); err != nil {
			return false, 0, err
		}
		if s := decode(h); s.generation != 0 {
			found, length = true, max(length, s.length)
		}
	}
	return found, length, nil
}
