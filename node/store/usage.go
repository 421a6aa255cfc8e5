package store

import "math"

// Usage is how much of the store's room is taken, in bytes.
type Usage struct {
	// Record includes replicated tables that wait for room, so it may exceed its limit.
	Record, RecordLimit uint64
	NVRAM, NVRAMLimit   uint64
}

// Usage returns the usage at the last write. It waits for no disk.
func (s *Store) Usage() Usage {
	if u := s.usage.Load(); u != nil {
		return *u
	}
	return Usage{}
}

// noteUsage sets the result of Usage. The caller holds mu, or is loading the store.
func (s *Store) noteUsage(recordSize int) {
	u := &Usage{Record: uint64(recordSize), RecordLimit: math.MaxUint64, NVRAM: s.nvram.size(), NVRAMLimit: s.nvramLimit()}
	if s.disk != nil {
		u.RecordLimit = s.disk.Capacity()
	}
	s.usage.Store(u)
}
