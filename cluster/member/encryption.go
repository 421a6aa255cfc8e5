package member

import (
	"slices"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/machine/nvram"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/unlock"
)

// unlockSources lists who may exchange pool keys: the members, but no witness.
func (s *session) unlockSources() unlock.Sources {
	sources := s.m.c.Node.Pools.UnlockSources()
	sources.Members = func() (names []string) {
		_ = s.agent.View(func(v agent.View) { // an agent that has stopped knows none
			if v.State != nil {
				names = slices.DeleteFunc(v.Names(), func(name string) bool { return v.Members[name].Witness })
			}
		})
		return names
	}
	return sources
}

// SealedWith names the HA VMs whose NVRAM in the cluster's state needs a key.
func (m *Member) SealedWith(keyID string) (names []string) {
	if s := m.session(); s != nil {
		s.host.view(func(st *state.State) {
			for _, v := range st.VMs {
				if nvram.SealedWith(v.NVRAM.Content) == keyID {
					names = append(names, v.Name)
				}
			}
		})
	}
	slices.Sort(names)
	return names
}

// preferEncrypted leaves out the volumes of plain pools if there are others, so that a VM's NVRAM volume is encrypted
// if any of its disks is.
func preferEncrypted(disks []*catalog.Volume) []*catalog.Volume {
	plain := func(v *catalog.Volume) bool { return v.Key == "" }
	if encrypted := slices.DeleteFunc(slices.Clone(disks), plain); len(encrypted) > 0 {
		return encrypted
	}
	return disks
}
