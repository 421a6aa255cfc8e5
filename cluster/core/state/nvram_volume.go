package state

import (
	"fmt"
	"hash/crc64"

	"ringo/storage/catalog"
)

// MoveNVRAM moves a VM's NVRAM from the state to a volume, or back. Any node may propose it, and it
// fails if the content has changed since that node read it. It needs FeatureNVRAMVolumes.
type MoveNVRAM struct {
	VM string `json:"vm"`
	// To is an incomplete volume, which this change completes. Sum is NVRAM.Sum of what it holds.
	To  catalog.ID `json:"to,omitempty"`
	Sum uint64     `json:"sum,omitempty"`
	// From is the VM's volume, which this change deletes. Content is what it held at Starts.
	From    catalog.ID `json:"from,omitempty"`
	Starts  uint64     `json:"starts,omitempty"`
	Content []byte     `json:"content,omitempty"`
}

// Sum is a checksum of the content.
func (n *NVRAM) Sum() uint64 { return crc64.Checksum(n.Content, table) }

func (s *State) moveNVRAM(m *MoveNVRAM) error {
	v := s.VMs[m.VM]
	if v == nil {
		return fmt.Errorf("%w: VM %q", ErrNotFound, m.VM)
	}
	stale := fmt.Errorf("%w: the NVRAM of VM %q", ErrStale, v.Name)
	if m.To != 0 {
		if v.NVRAM.Volume != 0 || v.NVRAM.Sum() != m.Sum || !s.Storage.Complete(m.To) {
			return stale
		}
		v.NVRAM.Volume, v.NVRAM.Content = m.To, nil
		return nil
	}
	from := s.volume(m.From)
	if from == nil || v.NVRAM.Volume != m.From || from.Starts != m.Starts || from.User() != "" || s.sharesNVRAM(v) {
		return stale
	}
	if err := s.checkNVRAMRoom(v, len(m.Content)); err != nil {
		return err
	}
	s.Storage.Condemn(m.From)
	v.NVRAM.Volume, v.NVRAM.Content = 0, m.Content
	return nil
}

// volume returns a listed volume, or nil.
func (s *State) volume(id catalog.ID) *catalog.Volume {
	if s.Storage == nil || s.Storage.Volumes[id] == nil || !s.Storage.Volumes[id].Listed() {
		return nil
	}
	return s.Storage.Volumes[id]
}

// sharesNVRAM reports whether another VM has the NVRAM volume of v, as it does during a rename.
func (s *State) sharesNVRAM(v *VM) bool {
	for _, other := range s.VMs {
		if other != v && other.NVRAM.Volume == v.NVRAM.Volume {
			return true
		}
	}
	return false
}

// deleteNVRAMVolume deletes the volume of a VM that is being deleted, if it has one of its own.
func (s *State) deleteNVRAMVolume(v *VM) error {
	volume := s.volume(v.NVRAM.Volume)
	switch {
	case volume == nil || s.sharesNVRAM(v):
	case len(volume.Readers) > 0:
		return fmt.Errorf("%w: the NVRAM of VM %q is being read; try again", ErrInUse, v.Name)
	default:
		s.Storage.Condemn(volume.ID)
	}
	return nil
}

func (s *State) hasNVRAMVolumes() bool {
	for _, v := range s.VMs {
		if v.NVRAM.Volume != 0 {
			return true
		}
	}
	return false
}
