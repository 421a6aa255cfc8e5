package state

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"

	"ringo/storage/block"
)

// A Copy is the store on one disk of a Mirror. It joins only one Mirror, and only once.
type Copy struct {
	// Lost is called when the mirror goes on without the copy, before that save returns. It must not
	// block, and may be nil.
	Lost func(error)

	store *Store
	found slot // the newest slot when the copy was opened
	left  atomic.Bool
	// current says that the copy has the mirror's text and spare area. The mirror's lock protects it.
	current bool
}

// OpenCopy reads the store on a disk. The copy is empty if there is none, or if both slots are damaged.
func OpenCopy(d block.Disk) (*Copy, error) {
	if size := d.Info().Size; size < MinSize {
		return nil, fmt.Errorf("%w: the disk has %d bytes, and it takes %d", ErrTooMuch, size, MinSize)
	}
	s, err := open(d, true)
	switch {
	case s != nil: // a completed save is in both slots, so the damage of one loses nothing
	case errors.Is(err, ErrVersion):
		return nil, err
	case errors.Is(err, ErrNone), errors.Is(err, ErrDamaged), errors.Is(err, block.ErrMedium):
		s = &Store{disk: d, at: 1}
	default:
		return nil, err
	}
	return &Copy{store: s, found: s.slot}, nil
}

// Text returns the copy's text, which must not be changed.
func (c *Copy) Text() []byte { return c.store.Text() }

// Supersedes reports whether c contains all completed saves of o. It compares both as they were when they were opened.
func (c *Copy) Supersedes(o *Copy) bool { return c.found.supersedes(&o.found) }

// Includes reports whether the copy's history, when it was opened, contained a branch that Mirror.Branch once returned.
func (c *Copy) Includes(branch uint64) bool { return c.found.history.has(branch) }

// Leave takes the copy out of its mirror. It does not wait for a save.
func (c *Copy) Leave() { c.left.Store(true) }

// Newest returns the copy with the latest text, and its rivals: the copies that were saved to while it was missing. If
// there are rivals, newest is the copy that supersedes the most others, and among these the one with the most saves.
// copies must not be empty.
func Newest(copies []*Copy) (newest *Copy, rivals []*Copy) {
	supersedes := func(c *Copy) (n int) {
		for _, o := range copies {
			if c.Supersedes(o) {
				n++
			}
		}
		return n
	}
	newest = slices.MaxFunc(copies, func(a, b *Copy) int {
		return cmp.Or(cmp.Compare(supersedes(a), supersedes(b)), cmp.Compare(a.found.generation, b.found.generation))
	})
	for _, c := range copies {
		if !newest.Supersedes(c) {
			rivals = append(rivals, c)
		}
	}
	return newest, rivals
}

// save writes a text to both slots. spare is the content of the spare area; nil leaves that alone.
func (c *Copy) save(text, spare []byte, generation uint64, h history) error {
	if spare != nil {
		if err := c.store.WriteSpare(spare, 0); err != nil && !errors.Is(err, ErrSpareTaken) {
			return err
		}
	}
	c.store.mu.Lock()
	defer c.store.mu.Unlock()
	if err := c.store.save(text, generation, h); err != nil {
		return err
	}
	return c.store.save(text, generation, h)
}
