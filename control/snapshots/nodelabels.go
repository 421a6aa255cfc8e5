package snapshots

import (
	"context"
	"slices"

	"ringo/internal/release"
	"ringo/internal/vmid"
	"ringo/node/snapshot"
)

// nodeLabels is the node's snapshot.Labels.
type nodeLabels struct{ *Manager }

func (s nodeLabels) Of(vm vmid.Ref, stored []snapshot.Snapshot) (labels []snapshot.Label) {
	for _, x := range applyLabels(stored, s.labelsAt(vm.Key())) {
		labels = append(labels, snapshot.Label{Name: x.name, Notes: x.notes})
	}
	return labels
}

func (s nodeLabels) Replace(vmName string, labels map[string]snapshot.Label) error {
	defer s.lockNames(vmName)()
	present, err := s.listLabelled(vmName)
	if err != nil {
		return err
	}
	wanted := slices.Clone(present)
	changed := false
	for i, x := range present {
		l := labels[x.Name]
		if l.Name == "" || l == (snapshot.Label{Name: x.name, Notes: x.notes}) {
			continue
		}
		if err := s.checkName(vmName, x.Name, l.Name); err != nil {
			return err
		}
		wanted[i].name = l.Name
		wanted[i].notes = l.Notes
		changed = true
	}
	if !changed {
		return nil
	}
	if err := s.Node.Level().Require(release.Level05, "a change of a snapshot"); err != nil {
		return err
	}
	// This node has the record then. The others get it when they are back.
	_, err = s.storeLabels(context.Background(), vmName, wanted)
	return err
}

// checkName checks a name that another node has sent for a snapshot.
func (s nodeLabels) checkName(vmName, stored, name string) error {
	if name == stored {
		return nil
	}
	maxName, _, err := s.Node.Snapshots.Support(vmName)
	if err != nil {
		return err
	}
	return snapshot.CheckName(name, maxName)
}
