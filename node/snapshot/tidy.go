package snapshot

import (
	"context"
	"slices"
	"strings"

	v1 "ringo/api/v1"
	"ringo/internal/vmid"
	"ringo/node/storage"
)

// Tidy deletes what the node has made for itself and is of no more use: the snapshots of exports of VMs that
// were deleted or have left, and what a failure has left of a snapshot or a rename. It also gives checkpoints
// the copies of their VMs' volumes. What cannot be done now is tried again the next time.
func (m *Manager) Tidy() {
	seen, suspects := m.suspects.Load(), map[string]bool{}
	defer m.suspects.Store(&suspects)
	for _, c := range slices.DeleteFunc(m.checkpoints(), m.unreachable) {
		if len(c.vm) == abbreviated || c.name == v1.SavedState { // it may stand for a longer name, or be a namesake's
			if _, err := m.header(c.pool, c.full(), c.Name); err != nil {
				continue
			}
		}
		m.jobs.ifIdle(c.vm, func() {
			switch {
			case isBackup(c.name) && m.obsolete(c):
				if m.remove(c.full()) == nil {
					m.env.Log.Infof("VM %s: snapshot %s was of no more use, and was deleted", c.vm, c.name)
				}
			case m.isUnclaimed(c): // the second time, when no commit of the rename is on its way any more
				suspects[c.full()] = true
				if seen != nil && (*seen)[c.full()] {
					m.deleteLeftover(c)
				}
			default:
				m.raiseCopies(c)
			}
		})
	}
	m.tidyMoves()
	m.deleteOrphans()
}

// unreachable reports whether a checkpoint lies in a cluster pool, and no copy of it is reachable. Each
// attempt to read it would hold the schedules up until it times out.
func (m *Manager) unreachable(c listed) bool {
	p := m.env.Pools.SlabPool(c.pool.Name)
	if p == nil {
		return false
	}
	v, _, err := p.Find(c.Name)
	return err != nil || m.env.Pools.Manager(c.pool.Name).AvailableCopies(v) == 0
}

// obsolete reports whether the snapshot of an export has no use. It keeps to this node's own pools and VMs.
func (m *Manager) obsolete(c listed) bool {
	if _, err := m.env.VMs.Find(c.vm); err != nil {
		return m.env.Pools.ClusterPool(c.pool.Name) == nil
	}
	all, _ := m.listByName(c.vm)
	i := slices.IndexFunc(all, func(s Snapshot) bool { return s.volume == c.full() })
	if i < 0 || all[i].about == nil && m.env.Pools.SlabPool(c.pool.Name) != nil { // it may be readable again later
		return false
	}
	_, open := m.exporting.Load(c.name)
	if open || !all[i].foreign && !all[i].partial && !strings.HasPrefix(c.name, v1.BackupSnapshot+temporary) {
		return false
	}
	user, err := m.namesakeUsing(c.vm, all[i].about)
	return user == "" && err == nil
}

// looksAfter reports whether a VM is on this node, or is a stopped HA VM and this node the leader.
func (m *Manager) looksAfter(vm string) bool {
	if _, err := m.env.VMs.Find(vm); err == nil {
		return true
	}
	x, ok := m.env.VMs.HA().Lookup(vm)
	return ok && x.Owner == "" && m.env.VMs.HA().Leads()
}

// raiseCopies makes a checkpoint in a cluster pool as safe as the volumes of its VM, which may have got more
// copies since.
func (m *Manager) raiseCopies(c listed) {
	p := m.env.Pools.SlabPool(c.pool.Name)
	if p == nil || !m.looksAfter(c.vm) {
		return
	}
	o, _ := m.owner(c.vm)
	if want := p.CopiesFor(m.env.Pools.Copies(o.volumes...)); want > m.env.Pools.Copies(c.full()) {
		_ = p.SetCopies(c.Name, want)
	}
}

// deleteOrphans deletes the snapshots of disks that backups, schedules and hibernations have taken, and that have no checkpoint.
// Earlier versions wrote the checkpoint last, so a failure left such snapshots behind.
func (m *Manager) deleteOrphans() {
	for _, full := range m.orphans() {
		if m.env.VMs.HA().Confirm(context.Background()) != nil || !m.seesAllPools() {
			return
		}
		// A local VM of another node may have the checkpoint in a pool of that node.
		volume, _, _ := strings.Cut(full, "@")
		if remote, err := m.env.VMs.RemoteUsers(context.Background(), []string{volume}); err != nil || len(remote) > 0 {
			continue
		}
		if slices.Contains(m.orphans(), full) && m.env.Pools.DeleteVolumes([]string{full}) == nil {
			m.env.Log.Infof("volume %s belonged to no snapshot of a VM, and was deleted", full)
		}
	}
}

func (m *Manager) orphans() (all []string) {
	var parts []string
	for _, p := range m.env.Pools.Stores() {
		for _, v := range p.Volumes() {
			_, name, _ := strings.Cut(v.Name, "@")
			if _, _, is := cutCheckpoint(v.Name); v.Snapshot && !is && (isBackup(name) || strings.HasPrefix(name, scheduled) || name == v1.SavedState || name == probe) {
				parts = append(parts, p.Name+"/"+v.Name)
			}
		}
	}
	names := map[string]bool{}
	for _, c := range m.checkpoints() { // afterwards, since a checkpoint is older than its parts
		names[c.name] = true
	}
	names[probe] = names[v1.SavedState] // only a VM that resumes has one
	for _, full := range parts {
		if volume, name, _ := strings.Cut(full, "@"); !names[name] && m.wouldSeeCheckpoint(volume, name) {
			all = append(all, full)
		}
	}
	return all
}

// wouldSeeCheckpoint reports whether this node would list the checkpoint of a volume's snapshot. A local VM's
// checkpoint may lie in a pool of its own node, and a member of an earlier version may be writing one.
func (m *Manager) wouldSeeCheckpoint(volume, name string) bool {
	if m.env.Pools.ClusterPool(volume) == nil {
		return true
	}
	return slices.ContainsFunc(m.env.VMs.VolumeUsers()[volume], m.looksAfter) && !slices.ContainsFunc(m.env.Pools.Stores(), func(p storage.NamedStore) bool {
		shared := m.env.Pools.ClusterPool(p.Name)
		return shared != nil && shared.MakesVolume(func(other string) bool { return strings.Contains(other, "@"+name) })
	})
}

// seesAllPools reports whether the node can read its own pools, and all that its VMs name.
func (m *Manager) seesAllPools() bool {
	for volume := range m.env.VMs.VolumeUsers() {
		if _, _, err := m.env.Pools.Volume(volume); err != nil {
			return false
		}
	}
	return !m.hasUnusablePool()
}

// DeleteBackups deletes the snapshots that exports have taken of a VM that was deleted, and its saved state.
func (m *Manager) DeleteBackups(vm string, identity vmid.Identity) {
	deleted := owner{names: identity.Names(vm), identity: identity}
	for _, c := range m.checkpoints() {
		if _, _, ok := deleted.nameIn(c.Info); !ok || !isBackup(c.name) && c.name != v1.SavedState {
			continue
		}
		kept, _ := m.List(c.vm) // the snapshots of a twin or a namesake
		if slices.ContainsFunc(kept, func(s Snapshot) bool { return s.volume == c.full() }) {
			continue
		}
		about, _ := m.header(c.pool, c.full(), c.Name) // remove reports an error
		if identity.ID() != "" && about != nil && !deleted.owns(about) {
			continue
		}
		user, err := m.namesakeUsing(vm, about)
		if user != "" {
			continue
		}
		if err == nil || about.Node == "" || about.Node == m.env.VMs.HA().Self() {
			err = m.remove(c.full())
		}
		if err != nil {
			m.env.Log.Warnf("VM %s: snapshot %s stays: %v", vm, c.name, err)
		}
	}
}
