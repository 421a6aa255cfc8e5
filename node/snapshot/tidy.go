package snapshot

import (
	"context"
	"slices"
	"strings"

	v1 "ringo/api/v1"
	"ringo/node/storage"
)

// probe names the temporary snapshots with which release 0.4 resumes a hibernated VM. A failure may have left one.
const probe = "saved+probe"

// Tidy deletes what the node has made for itself and is of no more use: the snapshots of exports of VMs that
// were deleted or have left, and what a failure has left of a snapshot or a rename. It also embeds small
// checkpoints, and gives the others the copies of their VMs' volumes. What cannot be done now is tried again the next time.
func (h *Housekeeper) Tidy() {
	seen, suspects := h.suspects.Load(), map[string]bool{}
	defer h.suspects.Store(&suspects)
	d := h.duty()
	checkpoints := d.checkpoints
	if !h.env.VMs.HasIDs() || seen == nil || len(*seen) > 0 { // a rename below level 0.5 may leave some under any name
		checkpoints = h.snapshots.checkpoints
	}
	embeddings := 0
	// An embedded checkpoint has its host's copies, and no rename has left it: a VM with an ID is renamed without copies.
	needsNoCare := func(c listed) bool { return !isBackup(c.name) && h.snapshots.isEmbedded(c.full()) }
	for _, c := range slices.DeleteFunc(slices.DeleteFunc(checkpoints(), needsNoCare), h.snapshots.unreachable) {
		if len(c.vm) == abbreviated || c.name == v1.SavedState { // it may stand for a longer name, or be a namesake's
			if _, err := h.snapshots.header(c.pool, c.full(), c.Name); err != nil {
				continue
			}
		}
		h.snapshots.jobs.ifIdle(c.vm, func() {
			switch {
			case isBackup(c.name) && h.obsolete(c):
				if h.snapshots.remove(c.full()) == nil {
					h.env.Log.Infof("VM %s: snapshot %s was of no more use, and was deleted", c.vm, c.name)
				}
			case h.snapshots.isUnclaimed(c): // the second time, when no commit of the rename is on its way any more
				suspects[c.full()] = true
				if seen != nil && (*seen)[c.full()] {
					h.snapshots.deleteLeftover(c)
				}
			case embeddings < maxEmbeddings && h.embed(c):
				embeddings++
			default:
				h.raiseCopies(c)
			}
		})
	}
	h.tidyMoves(d)
	h.deleteOrphans(d)
}

// obsolete reports whether the snapshot of an export has no use. It keeps to this node's own pools and VMs.
func (h *Housekeeper) obsolete(c listed) bool {
	if _, err := h.env.VMs.Find(c.vm); err != nil {
		return h.env.Pools.ClusterPool(c.pool.Name) == nil
	}
	all, _ := h.snapshots.listByName(c.vm)
	i := slices.IndexFunc(all, func(s Snapshot) bool { return s.volume == c.full() })
	if i < 0 || all[i].about == nil && h.env.Pools.SlabPool(c.pool.Name) != nil { // it may be readable again later
		return false
	}
	_, open := h.snapshots.exporting.Load(c.name)
	if open || !all[i].foreign && !all[i].partial && !strings.HasPrefix(c.name, v1.BackupSnapshot+temporary) {
		return false
	}
	user, err := h.snapshots.namesakeUsing(c.vm, all[i].about)
	return user == "" && err == nil
}

// looksAfter reports whether a VM is on this node, or is a stopped HA VM and this node the leader.
func (h *Housekeeper) looksAfter(vm string) bool {
	if _, err := h.env.VMs.Find(vm); err == nil {
		return true
	}
	x, ok := h.env.VMs.HA().Lookup(vm)
	return ok && x.Owner == "" && h.env.VMs.HA().Leads()
}

// raiseCopies makes a checkpoint in a cluster pool as safe as the volumes of its VM, which may have got more
// copies since.
func (h *Housekeeper) raiseCopies(c listed) {
	p := h.env.Pools.SlabPool(c.pool.Name)
	if p == nil || p.HostOf(c.Name) != "" || !h.looksAfter(c.vm) {
		return
	}
	o, _ := h.snapshots.owner(c.vm)
	if want := p.CopiesFor(h.env.Pools.Copies(o.volumes...)); want > h.env.Pools.Copies(c.full()) {
		_ = p.SetCopies(c.Name, want)
	}
}

// deleteOrphans deletes the snapshots of disks that backups, schedules and hibernations have taken, and that have no checkpoint.
// Earlier versions wrote the checkpoint last, so a failure left such snapshots behind.
func (h *Housekeeper) deleteOrphans(d *duty) {
	for _, full := range h.orphans(d) {
		if h.env.VMs.HA().Confirm(context.Background()) != nil || !h.seesAllPools() {
			return
		}
		// A local VM of another node may have the checkpoint in a pool of that node.
		volume, _, _ := strings.Cut(full, "@")
		if remote, err := h.env.VMs.RemoteUsers(context.Background(), []string{volume}); err != nil || len(remote) > 0 {
			continue
		}
		if slices.Contains(h.orphans(d), full) && h.env.Pools.DeleteVolumes([]string{full}) == nil {
			h.env.Log.Infof("volume %s belonged to no snapshot of a VM, and was deleted", full)
		}
	}
}

func (h *Housekeeper) orphans(d *duty) (all []string) {
	var parts []string
	for _, p := range h.env.Pools.Stores() {
		for _, v := range d.parts(p) {
			_, name, _ := strings.Cut(v.Name, "@")
			if _, _, is := cutCheckpoint(v.Name); v.Snapshot && !is && (isBackup(name) || strings.HasPrefix(name, scheduled) || name == v1.SavedState || name == probe) {
				parts = append(parts, p.Name+"/"+v.Name)
			}
		}
	}
	// Checkpoints are listed afterwards, since each is older than its parts. Those of other VMs are rarely needed.
	if parts = withoutCheckpoint(parts, d.checkpoints()); len(parts) > 0 {
		parts = withoutCheckpoint(parts, h.snapshots.checkpoints())
	}
	for _, full := range parts {
		if volume, name, _ := strings.Cut(full, "@"); h.wouldSeeCheckpoint(volume, name) {
			all = append(all, full)
		}
	}
	return all
}

// withoutCheckpoint returns those snapshots of disks whose name none of some checkpoints has.
func withoutCheckpoint(parts []string, checkpoints []listed) []string {
	names := map[string]bool{}
	for _, c := range checkpoints {
		names[c.name] = true
	}
	names[probe] = names[v1.SavedState] // only a VM that resumes has one
	return slices.DeleteFunc(parts, func(full string) bool {
		_, name, _ := strings.Cut(full, "@")
		return names[name]
	})
}

// wouldSeeCheckpoint reports whether this node would list the checkpoint of a volume's snapshot. A local VM's
// checkpoint may lie in a pool of its own node, and a member of an earlier version may be writing one.
func (h *Housekeeper) wouldSeeCheckpoint(volume, name string) bool {
	users := h.env.VMs.VolumeUsers()[volume]
	if slices.ContainsFunc(users, func(vm string) bool { return h.snapshots.mayHideCheckpoints(vm, volume) }) {
		return false
	}
	if h.env.Pools.ClusterPool(volume) == nil {
		return true
	}
	return slices.ContainsFunc(users, h.looksAfter) && !slices.ContainsFunc(h.env.Pools.Stores(), func(p storage.NamedStore) bool {
		shared := h.env.Pools.ClusterPool(p.Name)
		return shared != nil && shared.MakesVolume(func(other string) bool { return strings.Contains(other, "@"+name) })
	})
}

// seesAllPools reports whether the node can read its own pools, and all that its VMs name.
func (h *Housekeeper) seesAllPools() bool {
	for volume := range h.env.VMs.VolumeUsers() {
		if _, _, err := h.env.Pools.Listing(volume); err != nil {
			return false
		}
	}
	return !h.snapshots.hasUnusablePool()
}

// tidyMoves deletes the superseded checkpoints of the VMs that this node looks after.
func (h *Housekeeper) tidyMoves(d *duty) {
	type snapshot struct{ vm, name string }
	seen := map[snapshot]bool{}
	for _, c := range slices.DeleteFunc(d.checkpoints(), h.snapshots.unreachable) {
		if s := (snapshot{c.vm, c.name}); !seen[s] {
			seen[s] = true
		} else if h.looksAfter(c.vm) {
			h.snapshots.jobs.ifIdle(c.vm, func() { _ = h.snapshots.deleteSupersededIfDecided(c.vm) }) // else the next time
		}
	}
}
