package snapshot

import (
	"context"
	"errors"
	"maps"
	"slices"

	"ringo/storage/checkpoint"
)

// While a snapshot moves it has two checkpoints, and a failure may leave both. What commits the move of the disk or
// of the VM also decides which of them counts. The other one is superseded.

// isCopyOf reports whether two checkpoints are of one snapshot.
func (s *Snapshot) isCopyOf(other *Snapshot) bool {
	return s.about != nil && other.about != nil && s.Name == other.Name && s.Made.Equal(other.Made) && s.about.Moved.Count > other.about.Moved.Count
}

// prefersCopy reports whether a copy supersedes its original.
func (o *owner) prefersCopy(copied, original *Snapshot) bool {
	if to := copied.about.Moved.To; to != "" {
		return to == o.node
	}
	if (copied.Problem == "") != (original.Problem == "") {
		return copied.Problem == ""
	}
	return slices.ContainsFunc(o.volumes, func(v string) bool { return Names(copied.about, v) && !Names(original.about, v) })
}

// Names reports whether a volume is a disk in a snapshot, even if that lacks its content.
func Names(a *checkpoint.About, volume string) bool {
	return a.Volumes[volume] != "" || slices.Contains(DiskVolumes(a), volume)
}

// superseded is a checkpoint that does not count, with the snapshots of disks that only it has.
type superseded struct {
	volume string
	parts  []string
}

// split takes the superseded checkpoints out of a list.
func (o *owner) split(all []Snapshot) (current []Snapshot, others []superseded) {
	for i := range all {
		for j := range all {
			copied, original := &all[i], &all[j]
			if !copied.isCopyOf(original) {
				continue
			}
			winner, loser := original, copied
			if o.prefersCopy(copied, original) {
				winner, loser = copied, original
			}
			s := superseded{volume: loser.volume}
			if copied.about.Moved.To == "" { // else they are on the other node
				kept := slices.Collect(maps.Values(winner.about.Volumes))
				s.parts = slices.DeleteFunc(slices.Collect(maps.Values(loser.about.Volumes)), func(part string) bool { return slices.Contains(kept, part) })
			}
			others = append(others, s)
		}
	}
	return slices.DeleteFunc(all, func(s Snapshot) bool {
		return slices.ContainsFunc(others, func(x superseded) bool { return x.volume == s.volume })
	}), others
}

// DeleteSuperseded deletes what the move of a VM's snapshots has left behind. No such move may be undecided.
func (m *Manager) DeleteSuperseded(vm string) error {
	_, others, err := m.listCheckpoints(vm)
	for _, s := range others {
		failed := m.env.Pools.DeleteVolumes(s.parts)
		if failed == nil {
			m.forgetHeader(s.volume)
			failed = m.env.Pools.DeleteVolumes([]string{s.volume})
		}
		err = errors.Join(err, failed)
	}
	return err
}

// deleteSupersededIfDecided is DeleteSuperseded for a caller that does not know whether a move is in progress.
func (m *Manager) deleteSupersededIfDecided(vm string) error {
	if _, others, err := m.listCheckpoints(vm); err != nil || len(others) == 0 {
		return nil
	}
	vms := m.env.VMs
	v, absent := vms.Find(vm)
	if absent == nil {
		if err := v.Busy(); err != nil {
			return err
		}
	}
	if absent != nil || v.IsHA() {
		if err := vms.HA().Confirm(context.Background()); err != nil {
			return err
		}
		if x, _ := vms.HA().Lookup(vm); x.Owner != "" && x.Owner != vms.HA().Self() {
			return ErrMoving
		}
	}
	return m.DeleteSuperseded(vm)
}

// tidyMoves deletes the superseded checkpoints of the VMs that this node looks after.
func (m *Manager) tidyMoves() {
	type snapshot struct{ vm, name string }
	seen := map[snapshot]bool{}
	for _, c := range slices.DeleteFunc(m.checkpoints(), m.unreachable) {
		if s := (snapshot{c.vm, c.name}); !seen[s] {
			seen[s] = true
		} else if m.looksAfter(c.vm) {
			m.jobs.ifIdle(c.vm, func() { _ = m.deleteSupersededIfDecided(c.vm) }) // else the next time
		}
	}
}
