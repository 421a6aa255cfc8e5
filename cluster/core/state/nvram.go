package state

import (
	"errors"
	"fmt"
)

// NVRAM is what a VM's machine keeps while it is off. The content is opaque to this package, and
// is never modified, only replaced.
type NVRAM struct {
	Content []byte `json:"content,omitempty"`
	// Epoch is the VM's when its owner wrote it, and Serial rises with each write of that owner.
	Epoch  uint64 `json:"epoch,omitempty"`
	Serial uint64 `json:"serial,omitempty"`
}

// SetNVRAM is proposed by the owner of a VM. Members of earlier versions ignore it.
type SetNVRAM struct {
	VM string `json:"vm"`
	NVRAM
}

// maxNVRAMs bounds the bytes of all VMs' NVRAM. Guests decide on these, and the state must fit
// into the log's volume.
const maxNVRAMs = 4 << 20

// ErrFull says that the state has no room for a change.
var ErrFull = errors.New("the cluster has no room for it")

func (s *State) setNVRAM(n *SetNVRAM) error {
	v := s.VMs[n.VM]
	switch {
	case v == nil:
		return fmt.Errorf("%w: VM %q", ErrNotFound, n.VM)
	case n.Epoch != v.Epoch || n.Epoch == v.NVRAM.Epoch && n.Serial <= v.NVRAM.Serial:
		return fmt.Errorf("%w: VM %q is in epoch %d", ErrStale, n.VM, v.Epoch)
	}
	if growth := len(n.Content) - len(v.NVRAM.Content); growth > 0 {
		for _, other := range s.VMs {
			growth += len(other.NVRAM.Content)
		}
		if growth > maxNVRAMs {
			return fmt.Errorf("%w: the NVRAM of all HA VMs may take %d MiB", ErrFull, maxNVRAMs>>20)
		}
	}
	v.NVRAM = n.NVRAM
	return nil
}
