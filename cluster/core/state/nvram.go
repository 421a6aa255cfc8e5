package state

import (
	"fmt"

	"ringo/api/errcode"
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

// maxNVRAMs bounds the bytes of all VMs' NVRAM. Guests decide on these, and the state must fit
// into the log's volume.
const maxNVRAMs = 4 << 20

// ErrFull says that the state has no room for a change.
var ErrFull = errcode.Conflict.New("the cluster has no room for it", "")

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
	if err := s.CheckNVRAMRoom(n.VM, len(n.Content), maxNVRAMs); err != nil {
		return err
	}
	v.NVRAM = n.NVRAM
	return nil
}

// NVRAMBytes is the size of all VMs' NVRAM.
func (s *State) NVRAMBytes() (n int) {
	for _, v := range s.VMs {
		n += len(v.NVRAM.Content)
	}
	return n
}

// CheckNVRAMRoom refuses a size for a VM's NVRAM by which NVRAMBytes would grow beyond limit.
func (s *State) CheckNVRAMRoom(key string, size, limit int) error {
	if v := s.VMs[key]; v != nil {
		size -= len(v.NVRAM.Content)
	}
	if size > 0 && s.NVRAMBytes()+size > limit {
		return fmt.Errorf("%w: the NVRAM of all HA VMs may take %d KiB", ErrFull, limit>>10)
	}
	return nil
}
