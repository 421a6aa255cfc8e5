package member

import (
	"strings"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/machine/nvram"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
)

// UnclaimedNVRAM returns the NVRAM volumes of a pool that no VM has, by the names of their former VMs.
// Only the adoption of a pool brings such volumes.
func (m *Member) UnclaimedNVRAM(pool string) map[string]catalog.ID {
	s := m.session()
	if s == nil {
		return nil
	}
	unclaimed, _ := agent.Read(s.agent, func(view agent.View) map[string]catalog.ID {
		unclaimed := map[string]catalog.ID{}
		if view.Storage == nil {
			return unclaimed
		}
		claimed := map[catalog.ID]bool{}
		for _, v := range view.VMs {
			claimed[v.NVRAM.Volume] = true
		}
		for id, v := range view.Storage.Volumes {
			if vm, ok := clusterpool.NVRAMOwner(v.Name); ok && v.Pool == pool && v.Listed() && !v.Incomplete && !claimed[id] {
				unclaimed[vm] = id
			}
		}
		return unclaimed
	})
	return unclaimed
}

// claimNVRAM gives a new HA VM without UEFI variables and TPM state the unclaimed volume of its name, if
// a pool of its disks has one.
func (m *Member) claimNVRAM(v *state.VM) {
	if v.NVRAM.Volume != 0 || nvram.HasFirmwareState(v.NVRAM.Content) {
		return
	}
	for _, volume := range v.Volumes {
		pool, _, _ := strings.Cut(volume, "/")
		if id := m.UnclaimedNVRAM(pool)[v.Name]; id != 0 {
			v.NVRAM = state.NVRAM{Volume: id}
			return
		}
	}
}

// renameUnclaimedNVRAM renames unclaimed NVRAM volumes whose name belongs to an HA VM that already has its own NVRAM.
// It searches the pools of that VM's disks. Otherwise the VM could not create its volume, and the next adoption would
// give it the stale one.
func (s *session) renameUnclaimedNVRAM(pools *catalog.State, vms []*state.VM, disks map[string][]*catalog.Volume) {
	unclaimed := map[string]map[string]catalog.ID{}
	for _, v := range vms {
		name := v.Name
		for _, disk := range disks[v.Key()] {
			if named := pools.Find(disk.Pool, clusterpool.NVRAMName(name)); named == nil || named.ID == v.NVRAM.Volume {
				continue
			}
			if unclaimed[disk.Pool] == nil {
				unclaimed[disk.Pool] = s.m.UnclaimedNVRAM(disk.Pool)
			}
			id := unclaimed[disk.Pool][name]
			if n := v.NVRAM; id == 0 || n.Volume == 0 && !nvram.HasFirmwareState(n.Content) {
				continue
			}
			delete(unclaimed[disk.Pool], name)
			if heir, err := s.pools.RenameNVRAM(id); err == nil { // else the next review tries again
				s.m.c.Node.Log.Warnf("VM %s has UEFI variables or a TPM of its own; pool %s keeps the adopted ones for a VM named %s", name, disk.Pool, heir)
			}
		}
	}
}
