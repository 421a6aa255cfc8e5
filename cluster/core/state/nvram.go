package state

import (
	"fmt"

	"ringo/internal/release"
	"ringo/storage/catalog"
)

// NVRAM is what a VM's machine keeps while it is off. The content is opaque to this package, and
// is never modified, only replaced.
type NVRAM struct {
	Content []byte `json:"content,omitempty"`
	// Epoch is the VM's when its owner wrote it, and Serial rises with each write of that owner.
	Epoch  uint64 `json:"epoch,omitempty"`
	Serial uint64 `json:"serial,omitempty"`
	// Volume, if not 0, has the content instead. It needs FeatureNVRAMVolumes.
	Volume catalog.ID `json:"volume,omitempty"`
}

// SetNVRAM is proposed by the owner of a VM. Members of earlier versions ignore it.
type SetNVRAM struct {
	VM string `json:"vm"`
	NVRAM
}

// maxNVRAMs bounds the bytes of all VMs' NVRAM below level 0.5, since earlier releases refuse a change beyond it.
const maxNVRAMs = 4 << 20

func (s *State) setNVRAM(n *SetNVRAM) error {
	v := s.VMs[n.VM]
	switch {
	case v == nil:
		return fmt.Errorf("%w: VM %q", ErrNotFound, n.VM)
	case v.NVRAM.Volume != 0:
		return fmt.Errorf("%w: the NVRAM of VM %q is on a volume", ErrStale, v.Name)
	case n.Epoch != v.Epoch || n.Epoch == v.NVRAM.Epoch && n.Serial <= v.NVRAM.Serial:
		return fmt.Errorf("%w: VM %q is in epoch %d", ErrStale, v.Name, v.Epoch)
	}
	if err := s.checkNVRAMRoom(v, len(n.Content)); err != nil {
		return err
	}
	v.NVRAM = n.NVRAM
	return nil
}

// checkNVRAMRoom refuses a size for a VM's NVRAM by which all NVRAM would grow beyond maxNVRAMs.
func (s *State) checkNVRAMRoom(v *VM, size int) error {
	total := size - len(v.NVRAM.Content)
	if total <= 0 || s.Policy.Level >= release.Level05 {
		return nil
	}
	for _, other := range s.VMs {
		total += len(other.NVRAM.Content)
	}
	if total > maxNVRAMs {
		return fmt.Errorf("%w: until the upgrade is final, the NVRAM of all HA VMs may take %d KiB", ErrFull, maxNVRAMs>>10)
	}
	return nil
}
