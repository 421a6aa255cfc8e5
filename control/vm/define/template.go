package define

import (
	"context"
	"errors"
	"net/netip"
	"slices"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/control/version"
)

// Convert turns a stopped VM into a template, or a template back into a VM.
func (s *Editor) Convert(ctx context.Context, name string, template bool, pre version.Precondition) (v1.VM, error) {
	edits := []v1.Edit{setKey("template", "true")}
	if !template {
		edits = append(edits, v1.Edit{Op: v1.EditRemove, Key: "template"})
	}
	if _, err := s.Patch(ctx, name, v1.VMPatch{Edits: edits}, pre); err != nil {
		return v1.VM{}, err
	}
	return s.VMs.Find(name)
}

// prepareConversion runs before a change of the key template is stored. It
// checks that a VM can become a template, or unseals a template that becomes a
// VM.
func (s *Editor) prepareConversion(d *bundle.VM) error {
	if _, err := s.lookupStopped(d.Name, nil); err != nil {
		return err
	}
	if d.Template {
		return s.Node.Clones.CheckTemplate(d)
	}
	defer s.Events.Changed("volumes")
	return s.Node.Clones.Unseal(d)
}

func (p *provisioning) fromTemplate() bool { return p.clone != nil && p.clone.Source().Template }

// planFromTemplate copies the template's gateways that fit the clone's addresses, unless the user gave any.
func (p *provisioning) planFromTemplate() error {
	init := p.clone.Source().CloudInit
	if init == nil || len(p.Gateway) > 0 {
		return nil
	}
	for _, gateway := range init.Gateways {
		if slices.ContainsFunc(p.Address, func(address string) bool {
			network, err := netip.ParsePrefix(address)
			return err == nil && network.Contains(gateway)
		}) {
			p.Gateway = append(p.Gateway, gateway.String())
		}
	}
	return nil
}

// undo deletes a clone of a template that failed to start. It stops the VM first, because an HA VM may still be
// waiting for a node.
func (p *provisioning) undo(ctx context.Context, u users.User, why error) error {
	ctx = context.WithoutCancel(ctx)
	_, _ = p.Power.Act(ctx, u, p.Name, v1.ActionStop, nil) // fails if the VM is already off
	if err := p.Remove(ctx, p.Name); err != nil {
		return errcode.Conflict.New("the VM "+p.Name+" does not start: "+fault.Summary(why)+"; it stays, since it cannot be deleted: "+fault.Summary(err), "")
	}
	return errors.Join(errcode.Conflict.New("the VM "+p.Name+" is not created, since it does not start: "+fault.Summary(why), ""), p.Discard(p.made))
}
