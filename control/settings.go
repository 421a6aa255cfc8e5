package control

import (
	"context"
	"fmt"
	"slices"

	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/config/settings"
	"ringo/control/replica"
	"ringo/control/version"
	"ringo/node/store"
)

// Settings edits ringo.yaml and the definitions of VMs. Those of HA VMs are in the cluster's state.
type Settings struct {
	*env
	replicas  *replica.Manager
	vms       *VMs
	guestCPUs int // of the machine
}

// Export returns ringo.yaml with all changes.
func (s *Settings) Export() (v1.Settings, error) {
	text, current, err := s.node.Config.Text()
	return v1.Settings{Text: string(text), Version: s.keyed(current)}, err
}

// Apply replaces ringo.yaml. Its entries for HA VMs change these in the cluster.
func (s *Settings) Apply(ctx context.Context, text []byte, pre version.Precondition) (v1.Settings, error) {
	defer s.local.locks.Lock("settings")()
	current, err := s.checked(pre)
	if err != nil {
		return v1.Settings{}, err
	}
	own, changed, err := s.splitHA(text)
	if err != nil {
		return v1.Settings{}, err
	}
	if err := s.node.Editor.Apply(own, current); err != nil {
		return v1.Settings{}, s.explainRefusal(own, err)
	}
	ctx, cancel := context.WithTimeout(ctx, commitTimeout)
	defer cancel()
	for _, v := range changed {
		if err := s.member.Define(ctx, v); err != nil {
			return v1.Settings{}, fmt.Errorf("the node's own settings are changed, and the VM %s of the cluster is as it was: %w", v.Name, err)
		}
	}
	s.node.VMs.AwaitHotplug(ctx, s.node.VMs.List()...)
	return s.Export()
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
	changes, err := s.node.Editor.Preview(own, current)
	if err != nil {
		return nil, s.explainRefusal(own, err)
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
	_, current, err := s.node.Config.Text()
	if err != nil {
		return "", err
	}
	return current, pre.Check(s.keyed(current))
}

// splitHA removes the HA VMs from a ringo.yaml, and returns those whose definitions it changes.
func (s *Settings) splitHA(text []byte) (own []byte, changed []state.VM, err error) {
	if err := s.checkOwn(text); err != nil {
		return nil, nil, err
	}
	if err := s.checkNewValues(text); err != nil {
		return nil, nil, err
	}
	if s.member == nil {
		return text, nil, nil
	}
	t, err := settings.Read(text)
	if err != nil {
		return text, nil, nil // the node says what is wrong with it
	}
	var names []string
	_ = s.member.View(func(v agent.View) {
		if v.State != nil {
			for name := range v.VMs {
				names = append(names, name)
			}
		}
	})
	slices.Sort(names)
	found := false
	for _, name := range names {
		definition, err := t.Get("vms", name)
		if err != nil {
			return nil, nil, err
		}
		known := s.haVM(name)
		if definition == nil || known == nil {
			continue
		}
		found = t.Delete("vms", name)
		if definition, err = s.node.Editor.WithMACs(name, []byte(known.Definition), definition); err != nil {
			return nil, nil, err
		}
		was, err := s.node.VMs.Validate(name, []byte(known.Definition))
		if err == nil {
			if is, err := s.node.VMs.Validate(name, definition); err == nil && is.Same(was) {
				continue
			}
		}
		known.Definition = string(definition)
		changed = append(changed, *known)
	}
	if !found {
		return text, nil, nil
	}
	if len(changed) > 0 {
		if err := s.node.Config.Validate(text); err != nil {
			return nil, nil, err // with the line numbers of the whole text
		}
	}
	own, err = t.Text()
	return own, changed, err
}

// haVM returns the latest state of an HA VM; nil if the VM is not one.
func (s *Settings) haVM(name string) *state.VM {
	if s.member == nil {
		return nil
	}
	if v, err := s.node.VMs.Find(name); err == nil && !v.IsHA() {
		return nil
	}
	return s.member.Latest(name)
}

// VMText returns a VM's latest definition as YAML.
func (s *Settings) VMText(name string) (v1.Settings, error) {
	known := s.haVM(name)
	x, err := s.vms.Find(name)
	if err != nil {
		return v1.Settings{}, err
	}
	if known != nil {
		return v1.Settings{Text: known.Definition, Version: x.Version}, nil
	}
	text, _, err := s.node.VMs.Text(name)
	return v1.Settings{Text: string(text), Version: x.Version}, err
}

// CreateVM defines a VM on this node.
func (s *Settings) CreateVM(name string, text []byte) (v1.VM, error) {
	if d, err := s.parseAs(name, text); err == nil { // Define reports what is wrong
		if err := s.checkNewVM(d); err != nil {
			return v1.VM{}, err
		}
		if text, err = withTPM(text, d.vm, nil); err != nil {
			return v1.VM{}, err
		}
	}
	if err := s.node.Editor.Define(name, text, ""); err != nil {
		return v1.VM{}, err
	}
	return s.vms.Find(name)
}

// ChangeVM replaces a VM's definition. For an HA VM that is one entry of the cluster's log, which is
// refused after a concurrent change.
func (s *Settings) ChangeVM(ctx context.Context, name string, text []byte, pre version.Precondition) (v1.VM, error) {
	defer s.local.lockVM(name)()
	if d, err := s.parseAs(name, text); err == nil { // changeVM reports what is wrong
		if err := s.checkNewVM(d); err != nil {
			return v1.VM{}, err
		}
	}
	return s.changeVM(ctx, name, text, pre)
}

func (s *Settings) changeVM(ctx context.Context, name string, text []byte, pre version.Precondition) (v1.VM, error) {
	known := s.haVM(name)
	x, err := s.vms.Find(name)
	if err == nil {
		err = pre.Check(x.Version)
	}
	if err != nil {
		return v1.VM{}, err
	}
	d, err := s.parseAs(name, text)
	if err != nil {
		return v1.VM{}, err
	}
	if text = d.Text; known == nil {
		err = s.node.Editor.Define(name, text, store.Any)
	} else if text, err = s.node.Editor.WithMACs(name, []byte(known.Definition), text); err == nil {
		ctx, cancel := context.WithTimeout(ctx, commitTimeout)
		defer cancel()
		known.Definition = string(text)
		err = s.member.Define(ctx, *known)
	}
	if err != nil {
		return v1.VM{}, d.locate(err)
	}
	if v, err := s.node.VMs.Find(name); err == nil {
		s.node.VMs.AwaitHotplug(ctx, v)
	}
	return s.vms.Find(name)
}

// DeleteVM deletes a stopped VM. Its volumes stay. One with a TPM needs discardTPM.
func (s *Settings) DeleteVM(ctx context.Context, name string, discardTPM bool, pre version.Precondition) error {
	defer s.local.lockVM(name)()
	if err := s.checkNoTPM(name, discardTPM); err != nil {
		return err
	}
	return s.deleteVM(ctx, name, pre)
}

func (s *Settings) deleteVM(ctx context.Context, name string, pre version.Precondition) (err error) {
	defer func() {
		if err == nil {
			s.node.Snapshots.DeleteBackups(name)
			s.vms.backups.Forget(name)
		}
	}()
	known := s.haVM(name)
	if x, err := s.vms.unassigned(name); err == nil && known != nil {
		if err := pre.Check(x.Version); err != nil {
			return err
		}
		return s.commit(ctx, func(ctx context.Context, m *member.Member) error { return m.Delete(ctx, name, known.Version) })
	}
	if _, err := s.vms.checked(name, pre); err != nil {
		return err
	}
	return s.node.Editor.Delete(name, store.Any)
}
