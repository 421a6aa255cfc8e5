package snapshot

import (
	"slices"

	"ringo/internal/vmid"
	"ringo/storage/checkpoint"
)

// Users can rename snapshots, but this package knows a snapshot only by the name with which it was taken. By now that
// name may mean another one to the user. So every text for users takes its names from here.

// Label has the name and the notes by which users know a snapshot.
type Label struct {
	Name  string `json:"name"`
	Notes string `json:"notes,omitempty"`
}

// Labels knows what users have changed of snapshots.
type Labels interface {
	// Of returns the label of each of a VM's snapshots.
	Of(vm vmid.Ref, all []Snapshot) []Label
	// Replace stores the labels of a VM's snapshots, which are given by the names with which they were taken.
	Replace(vm string, labels map[string]Label) error
}

// SetLabels sets what knows the new names of snapshots.
func (m *Manager) SetLabels(l Labels) { m.labels.Store(&l) }

// ReplaceLabels gives a VM's snapshots the labels that they had in another cluster. The keys are the names with which they
// were taken.
func (m *Manager) ReplaceLabels(vm string, all map[string]Label) error {
	if labels := m.labels.Load(); labels != nil {
		return (*labels).Replace(vm, all)
	}
	return nil // a node without keys receives no VM
}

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
		return r.Name, m.labelsOf(vmid.Ref{ID: r.ID, Name: r.Name}, Snapshot{Name: c.name, Made: a.Made})[0].Name
	}
	return c.vm, c.name
}

// allShown is shown for each snapshot of a VM's List.
func (m *Manager) allShown(vm string, all []Snapshot) (names []string) {
	for _, l := range m.allLabels(vm, all) {
		names = append(names, l.Name)
	}
	return names
}

// allLabels returns the label of each snapshot of a VM's List.
func (m *Manager) allLabels(vm string, all []Snapshot) []Label {
	identity, _ := m.env.VMs.Identity(vm) // the snapshots of a deleted VM go by its name
	return m.labelsOf(vmid.Ref{ID: identity.ID(), Name: vm}, all...)
}

// labelsOf is allLabels for a VM that may be on another node.
func (m *Manager) labelsOf(vm vmid.Ref, all ...Snapshot) (plain []Label) {
	if labels := m.labels.Load(); labels != nil {
		return (*labels).Of(vm, all)
	}
	for _, s := range all {
		plain = append(plain, Label{s.Name, s.Notes})
	}
	return plain
}
