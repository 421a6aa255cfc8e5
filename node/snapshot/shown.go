package snapshot

import (
	"slices"

	"ringo/internal/vmid"
	"ringo/storage/checkpoint"
)

// Users can rename snapshots, but this package knows a snapshot only by the name with which it was taken. By now that
// name may mean another one to the user. So every text for users takes its names from here.

// Labels returns the name by which users know each of a VM's snapshots.
type Labels func(vm vmid.Ref, all []Snapshot) []string

// SetLabels sets what knows the new names of snapshots.
func (m *Manager) SetLabels(l Labels) { m.labels.Store(&l) }

// shown returns the name by which users know a snapshot of a VM.
func (m *Manager) shown(vm, name string) string {
	if m.labels.Load() == nil || isBackup(name) {
		return name
	}
	all, _ := m.List(vm) // a VM that is gone has none
	if i := slices.IndexFunc(all, func(s Snapshot) bool { return s.Name == name }); i >= 0 {
		return m.allShown(vm, all)[i]
	}
	return name
}

// shownOwner returns the names by which users know the VM and the snapshot of a checkpoint with the header a.
func (m *Manager) shownOwner(c listed, a *checkpoint.About) (vm, name string) {
	if s, err := m.find(c.vm, c.name); err == nil && s.volume == c.full() && !s.foreign {
		return c.vm, m.shown(c.vm, c.name)
	}
	if r := m.remoteOwner(c, a); r != nil {
		return r.Name, m.shownOf(vmid.Ref{ID: r.ID, Name: r.Name}, Snapshot{Name: c.name, Made: a.Made})[0]
	}
	return c.vm, c.name
}

// allShown is shown for each snapshot of a VM's List.
func (m *Manager) allShown(vm string, all []Snapshot) []string {
	identity, _ := m.env.VMs.Identity(vm) // the snapshots of a deleted VM go by its name
	return m.shownOf(vmid.Ref{ID: identity.ID(), Name: vm}, all...)
}

// shownOf is allShown for a VM that may be on another node.
func (m *Manager) shownOf(vm vmid.Ref, all ...Snapshot) (names []string) {
	if labels := m.labels.Load(); labels != nil {
		return (*labels)(vm, all)
	}
	for _, s := range all {
		names = append(names, s.Name)
	}
	return names
}
