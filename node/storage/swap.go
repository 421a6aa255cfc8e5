package storage

import (
	"context"
	"fmt"

	"ringo/api/errcode"
	"ringo/storage/block"
)

// OpenSwap opens a volume of one of the node's own pools as swap; see pool.Pool.Thick.
func (s *Pools) OpenSwap(ctx context.Context, full string, size uint64) (*block.Handle, error) {
	if s.ClusterPool(full) != nil {
		return nil, errcode.Invalid.Errorf("volume %s: a cluster pool cannot hold swap; name a pool of ringo.yaml, a LUN or a device", full)
	}
	p, name, err := s.Volume(full)
	if err != nil {
		return nil, err
	}
	d, err := p.Thick(ctx, name, size)
	if err != nil {
		return nil, fmt.Errorf("volume %s: %w", full, err)
	}
	s.swaps.Store(full, nil)
	return block.NewHandle(d, false, func() error {
		s.swaps.Delete(full)
		return d.Close()
	}), nil
}

// IsSwap reports whether a volume is open as swap.
func (s *Pools) IsSwap(full string) bool {
	_, open := s.swaps.Load(full)
	return open
}
