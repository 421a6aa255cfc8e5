package clusterpool

import (
	"fmt"

	"ringo/storage/catalog"
)

// KeptEpoch returns the epoch of a volume that this node has held for a VM throughout its live restart. It fails for any
// other volume, which somebody else may have written. It is called before the volume is opened.
func (p *Pool) KeptEpoch(name string, holder catalog.Holder) (uint64, error) {
	v, err := p.findWritable(name)
	if err != nil {
		return 0, err
	}
	if m := p.manager; v.Owner != m.env.Node || !v.Holder.Is(holder) || m.isSpent(v) {
		return 0, errNotKept(v)
	}
	return v.Epoch, nil
}

// CheckStillRead fails unless this node has stayed a reader of a volume throughout its live restart.
func (p *Pool) CheckStillRead(name string) error {
	v, snapshot, err := p.Find(name)
	if err != nil {
		return err
	}
	self, immutable := p.manager.env.Node, snapshot != "" || v.Sealed
	if !immutable && v.Readers[self] == 0 && v.Owner != self {
		return errNotKept(v)
	}
	return nil
}

func errNotKept(v *catalog.Volume) error {
	return fmt.Errorf("volume %s was taken from this node meanwhile", v.FullName())
}
