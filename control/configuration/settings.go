package configuration

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/control/version"
	"ringo/control/vm/vms"
	"ringo/node"
)

// Settings edits the node's ringo.yaml as a whole.
type Settings struct {
	Node    *node.Node
	Cluster *peers.Cluster
	Users   *users.Registry
	Locks   *version.Locks
	VMs     *vms.Manager
	Shared  *Shared
}

// Export returns ringo.yaml with all changes.
func (s *Settings) Export() (v1.Settings, error) {
	text, current, err := s.Node.Config.Text()
	return v1.Settings{Text: string(text), Version: s.Users.Keyed(current)}, err
}

// Apply replaces ringo.yaml. Its entries for HA VMs change these in the cluster.
func (s *Settings) Apply(ctx context.Context, text []byte, pre version.Precondition) (v1.Settings, error) {
	defer s.Locks.Lock("settings")()
	current, err := s.checked(pre)
	if err != nil {
		return v1.Settings{}, err
	}
	own, changed, err := s.splitHA(text)
	if err != nil {
		return v1.Settings{}, err
	}
	warnings := interruptions(s.Node, own)
	if err := s.Node.Editor.Apply(own, current); err != nil {
		return v1.Settings{}, s.Shared.explainRefusal(own, err)
	}
	for _, v := range changed {
		if err := v.Store.Put(ctx, v.next); err != nil {
			return v1.Settings{}, fmt.Errorf("the node's own settings are changed, and the VM %s of the cluster is as it was: %w", v.Name, err)
		}
	}
	s.Node.VMs.AwaitHotplug(ctx, s.Node.VMs.List()...)
	applied, err := s.Export()
	applied.Warning = strings.Join(warnings, "; ")
	return applied, err
}

// Preview lists what Apply would change.
func (s *Settings) Preview(text []byte, pre version.Precondition) (all []v1.SettingsChange, err error) {
	current, err := s.checked(pre)
	if err != nil {
		return nil, err
	}
	own, changed, err := s.splitHA(text)
	if err != nil {
		return nil, err
	}
	changes, err := s.Node.Editor.Preview(own, current)
	if err != nil {
		return nil, s.Shared.explainRefusal(own, err)
	}
	for _, c := range changes {
		all = append(all, v1.SettingsChange(c))
	}
	for _, v := range changed {
		all = append(all, v1.SettingsChange{Action: settings.Changed, Key: "vms", Name: v.Name})
	}
	return all, nil
}

// checked returns the config store's version, if it meets the precondition.
func (s *Settings) checked(pre version.Precondition) (string, error) {
	_, current, err := s.Node.Config.Text()
	if err != nil {
		return "", err
	}
	return current, pre.Check(s.Users.Keyed(current))
}

// changedVM is an HA VM with the definition that a ringo.yaml has for it.
type changedVM struct {
	*vms.Stored
	next []byte
}

// splitHA removes the HA VMs from a ringo.yaml. It returns the remaining text, and the HA VMs whose definitions
// the text changes.
func (s *Settings) splitHA(text []byte) (own []byte, changed []changedVM, err error) {
	if err := s.Shared.checkOwn(text); err != nil {
		return nil, nil, err
	}
	if err := s.Shared.checkNewValues(text); err != nil {
		return nil, nil, err
	}
	if err := checkUplinks(s.Node, text); err != nil {
		return nil, nil, err
	}
	if s.Cluster.Member == nil {
		return text, nil, nil
	}
	t, err := settings.Read(text)
	if err != nil {
		return text, nil, nil // the node's editor reports the error later
	}
	all, _ := s.Cluster.HAVMs() // none outside a cluster
	found := false
	for _, name := range slices.Sorted(maps.Keys(all)) {
		definition, err := t.Get("vms", name)
		if err != nil {
			return nil, nil, err
		}
		if definition == nil {
			continue
		}
		known, absent := s.VMs.LookupStored(name, nil)
		if absent != nil || !known.Protected { // it is a local namesake
			continue
		}
		found = t.Delete("vms", name)
		if definition, err = s.Node.Editor.WithMACs(name, known.Text, definition); err != nil {
			return nil, nil, err
		}
		if next, err := s.Node.Config.Bundle().ParseVM(definition); err != nil || known.Parsed == nil || !next.Same(known.Parsed) {
			changed = append(changed, changedVM{known, definition})
		}
	}
	if !found {
		return text, nil, nil
	}
	if len(changed) > 0 {
		if err := s.Node.Config.Validate(text); err != nil {
			return nil, nil, err // with the line numbers of the whole text
		}
	}
	own, err = t.Text()
	return own, changed, err
}

// SetPCI gives a device an entry in node.pci, or with a nil entry removes that.
func (s *Settings) SetPCI(device string, e *v1.PCIEntry) error {
	defer s.Locks.Lock("settings")()
	address, ok := bundle.ParsePCIAddress(device)
	if named := s.Node.Config.Node().PCINamed(device); named != nil {
		address = named.Address
	} else if !ok {
		return fault.Field("device", "found %q, expected a name of node.pci, or an address such as 0000:03:00.1", device)
	}
	if e == nil {
		return withoutLines(s.Node.UnsetPCI(address))
	}
	return withoutLines(s.Node.SetPCI(address, node.PCIChange{Name: e.Name, Use: bundle.PCIUse(e.Use), VFs: e.VFs}))
}

// withoutLines is for an error about a ringo.yaml that the user has not written.
func withoutLines(err error) error { return fault.WithoutLines(fault.InText(err), nil) }
