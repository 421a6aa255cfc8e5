package snapshot

import (
	"errors"
	"maps"
	"slices"

	"ringo/hv"
	"ringo/storage/checkpoint"
)

// While a snapshot moves it has two checkpoints, and a failure may leave both. The commit of the disk's or the VM's
// move also decides which one is valid. The other is superseded.

// isCopyOf reports whether s is a later copy of the same snapshot as other.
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

// Names reports whether a snapshot's definition has a volume as a disk, even if the snapshot omits its content.
func Names(a *checkpoint.About, volume string) bool {
	return a.Volumes[volume] != "" || slices.Contains(DiskVolumes(a), volume)
}

// superseded is a checkpoint that is no longer valid, with the disk snapshots that only it refers to.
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

// DeleteSuperseded deletes the leftovers of a move of a VM's snapshots. It must not be called while the outcome of such
// a move is open.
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

// deleteSupersededIfDecided deletes a VM's superseded checkpoints, unless a move may still be in progress on this node
// or on another.
func (m *Manager) deleteSupersededIfDecided(vm string) error {
	if _, others, err := m.listCheckpoints(vm); err != nil || len(others) == 0 {
		return nil
	}
	if v, absent := m.env.VMs.Find(vm); absent == nil {
		if err := v.Busy(); err != nil {
			return err
		}
	}
	if err := m.env.VMs.CheckNotElsewhere(vm); errors.Is(err, hv.ErrState) {
		return ErrMoving
	} else if err != nil {
		return err
	}
	return m.DeleteSuperseded(vm)
}
