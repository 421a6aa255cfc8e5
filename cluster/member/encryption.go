package member

import (
	"slices"

	"ringo/cluster/agent"
	"ringo/machine/nvram"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/unlock"
)

// unlockSources lists who may exchange pool keys: the members, but no witness.
func (s *session) unlockSources() unlock.Sources {
	sources := s.m.c.Node.Pools.UnlockSources()
	sources.Members = func() []string {
		names, _ := agent.Read(s.agent, func(v agent.View) []string { // an agent that has stopped knows none
			return slices.DeleteFunc(v.Names(), func(name string) bool { return v.Members[name].Witness })
		})
		return names
	}
	return sources
}

// SealedWith names the HA VMs whose NVRAM in the cluster's state needs a key.
func (m *Member) SealedWith(keyID string) []string {
	names, _ := Read(m, func(view agent.View) (names []string) {
		for _, v := range view.VMs {
			if nvram.SealedWith(v.NVRAM.Content) == keyID {
				names = append(names, v.Name)
			}
		}
		return names
	})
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
