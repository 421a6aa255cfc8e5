package swap

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"ringo/storage/block"
)

// ErrForeign says that a disk holds something else than this node's swap.
var ErrForeign = errors.New("it is not blank")

// The header is the magic and the node's name, with zeros up to 4096 bytes.
const magic = "RINGOSWAP1\n"

// checked bytes at each end of a disk must be blank.
const checked = 1 << 20

// Erase makes a disk that is some node's swap blank again, and reports whether it was.
func Erase(d block.Disk) (bool, error) {
	size, buf := d.Info().Size, make([]byte, checked)
	if size < 2*ExtentSize {
		return false, nil
	}
	if err := block.ReadAt(d, buf[:pageSize], 0); err != nil || !bytes.HasPrefix(buf, []byte(magic)) {
		return false, err
	}
	clear(buf)
	if err := block.WriteAt(d, buf, size-checked); err != nil {
		return true, err
	}
	return true, errors.Join(block.WriteAt(d, buf, 0), block.Sync(d))
}

// claim writes the header to a disk whose first and last bytes are blank, or finds it there. buf has at
// least 1 MiB, and is left dirty.
func claim(d block.Disk, node string, buf []byte) error {
	buf = buf[:checked]
	blank := func() bool { return len(bytes.Trim(buf, "\x00")) == 0 }
	if err := block.ReadAt(d, buf, 0); err != nil {
		return err
	}
	if rest, ok := bytes.CutPrefix(buf[:pageSize], []byte(magic)); ok {
		if owner := strings.TrimRight(string(rest), "\x00"); owner != node {
			return fmt.Errorf("%w: it is the swap of node %.63q", ErrForeign, owner)
		}
		return nil
	}
	if !blank() {
		return fmt.Errorf("%w, and swap would destroy what it holds", ErrForeign)
	}
	if err := block.ReadAt(d, buf, d.Info().Size-checked); err != nil {
		return err
	}
	if !blank() {
		return fmt.Errorf("%w at its end, and swap would destroy what it holds", ErrForeign)
	}
	copy(buf, magic+node)
	if err := block.WriteAt(d, buf[:pageSize], 0); err != nil {
		return err
	}
	return block.Sync(d)
}
