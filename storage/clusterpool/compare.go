package clusterpool

import (
	"fmt"

	"ringo/storage/pool"
)

// Compare is pool.Pool.Compare within one volume and its snapshots.
func (p *Pool) Compare(base, name string) (*pool.Changes, error) {
	of, from, err := p.Find(base)
	if err != nil {
		return nil, err
	}
	v, to, err := p.Find(name)
	if err != nil {
		return nil, err
	}
	if of.ID != v.ID {
		return nil, fmt.Errorf("%q is no snapshot of volume %s: %w", base, v.FullName(), pool.ErrAbsent)
	}
	m := p.manager
	if m.lookup(v.ID) == nil {
		r, err := m.share(v.ID, true)
		if err != nil {
			return nil, err
		}
		defer r.release()
		return r.content.pool.Compare(innerName(from), innerName(to))
	}
	o, err := m.hold(v.ID, task, Definition{})
	if err != nil {
		return nil, err
	}
	defer o.release()
	return o.content.pool.Compare(innerName(from), innerName(to))
}
