package state

import (
	"fmt"
	"hash/crc64"
)

// ErrOvertaken says that other VMs were started or changed since a change was admitted. It is an ErrStale.
var ErrOvertaken = fmt.Errorf("%w: the VMs that are on", ErrStale)

// Running is a checksum of the VMs that should run and of their versions; never 0. It depends on
// nothing that an earlier version drops.
func (s *State) Running() uint64 {
	var sum uint64
	for name, v := range s.VMs {
		if v.On {
			sum += (crc64.Checksum([]byte(name), table) | 1) * v.Version
		}
	}
	return max(sum, 1)
}
