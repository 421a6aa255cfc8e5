package imports

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/config/vmimport"
	"ringo/control/fault"
	"ringo/control/imports/vmsource"
)

// plan holds the source VM as it was read at one moment, and the VM and volumes that its import would create.
type plan struct {
	vm             *vmsource.VM
	*vmimport.Plan // nil without choices
	imported       bool
	cannotStart    []string            // reasons why the VM could not start on this node
	nvram          []byte              // nil unless the VM keeps its UEFI variables
	deviceNotes    map[string][]string // only without choices
}

func (m *Manager) plan(ctx context.Context, s *source, n v1.NewImport, prepare vmsource.Prepare) (*plan, error) {
	s.CloseFiles()
	vm, err := vmsource.Load(ctx, s.Source, prepare, n.Skip)
	if err != nil {
		return nil, err
	}
	if i := slices.IndexFunc(n.Skip, func(slot string) bool { return !slices.Contains(vm.Slots, slot) }); i >= 0 {
		return nil, fault.Field("skip", "the VM has no disk in %.80q", n.Skip[i])
	}
	p := &plan{vm: vm}
	if n.Choices == nil {
		p.deviceNotes = vm.DeviceNotes(m.Editor.ImportOptions(vm.System, nil))
		return p, nil
	}
	if p.Plan, err = m.makePlan(*vm.System, n.Choices); err != nil {
		return nil, errcode.Invalid.New(advice.Text(err), "")
	}
	p.planNVRAM(cmp.Or(bundle.Firmware(n.Choices.Firmware), vm.Firmware))
	if have, err := m.Node.VMs.Find(p.Name); err == nil && vm.UUID != "" && m.Editor.VMs.Describe(have).Definition.UUID == vm.UUID {
		p.imported = true
		return p, nil
	}
	if err := cmp.Or(m.check(p), m.checkVolumesVacant(p)); err != nil {
		return nil, fault.Describe("", err)
	}
	return p, nil
}

// makePlan plans the import of s with the user's choices. s is a copy, which make modifies.
func (m *Manager) makePlan(s vmimport.System, c *v1.ImportChoices) (*vmimport.Plan, error) {
	s.VCPUs, s.Memory = cmp.Or(c.VCPUs, s.VCPUs), cmp.Or(c.Memory, s.Memory)
	s.OS, s.Firmware = cmp.Or(bundle.OS(c.OS), s.OS), cmp.Or(bundle.Firmware(c.Firmware), s.Firmware)
	o := m.Editor.ImportOptions(&s, c.Networks)
	o.Name = c.Name
	o.Pool = c.Pool
	o.Properties = c.Properties
	o.NewIdentity = c.NewIdentity
	o.Devices = c.Devices
	o.Networks.Theirs = append(o.Networks.Theirs, c.OtherNetworks...)
	if err := errors.Join(o.Networks.Check(), vmimport.CheckKeys(s.Properties, o.Properties)); err != nil {
		return nil, err
	}
	return vmimport.Make(&s, o)
}

// check validates the planned definition in a dry run, and fills in p.cannotStart.
func (m *Manager) check(p *plan) error {
	d, err := m.Editor.Define(v1.NewDefinition{Text: string(p.Definition), DryRun: true, Force: true})
	if err != nil {
		return fault.WithoutLines(err, nil)
	}
	p.cannotStart = nil
	for _, w := range d.Warnings {
		if !strings.HasPrefix(w.Field, "disks") && !strings.HasPrefix(w.Field, "cdroms") { // the volumes do not exist yet
			p.cannotStart = append(p.cannotStart, "the VM cannot start like this: "+w.Field+": "+w.Message)
		}
	}
	return nil
}

// checkVolumesVacant fails if the name of any planned volume is taken.
func (m *Manager) checkVolumesVacant(p *plan) error {
	for _, v := range p.Volumes {
		if err := m.Editor.Volumes.Vacant(v.Volume); err != nil {
			if _, running := m.running.Load(p.Name); running {
				return errRunning(p.Name)
			}
			return err
		}
	}
	return nil
}

// checkFeasible returns an error if the plan cannot be carried out. With start, the VM
// must also be able to start.
func (p *plan) checkFeasible(start bool) error {
	switch {
	case p.imported:
		return errcode.Conflict.New("the VM was imported before, as "+p.Name, "")
	case len(p.vm.Obstacles) > 0:
		return errcode.Conflict.New(strings.Join(p.vm.Obstacles, "; "), "")
	case start && len(p.cannotStart) > 0:
		return errcode.Conflict.New(p.cannotStart[0], "change that, or import it without start")
	}
	return nil
}

func (p *plan) describe() v1.ImportPlan {
	printable := func(lists ...[]string) (all []string) {
		for _, text := range slices.Concat(lists...) {
			all = append(all, fault.Text(text))
		}
		return all
	}
	a := v1.ImportPlan{AppliancePlan: p.vm.Describe(), Running: p.vm.Running, Slots: p.vm.Slots, Obstacles: printable(p.vm.Obstacles), Imported: p.imported}
	a.Notes, a.Advised = printable(p.vm.Notes), printableAdvised(p.vm.Advised)
	if p.Plan == nil {
		a.DeviceNotes = map[string][]string{}
		for devices, notes := range p.deviceNotes {
			a.DeviceNotes[devices] = printable(notes)
		}
		return a
	}
	a.Advised = append(a.Advised, printableAdvised(p.Advised)...)
	a.Name, a.Text, a.Notes = p.Name, string(p.Definition), printable(p.vm.Notes, p.Notes, p.cannotStart)
	for _, v := range p.Volumes {
		a.Volumes = append(a.Volumes, v1.ApplianceVolume{Name: v.Volume, Files: []string{v.Name}, Size: cmp.Or(v.Capacity, v.File.Size())})
	}
	return a
}

func printableAdvised(texts []v1.AdvisedText) (all []v1.AdvisedText) {
	for _, t := range texts {
		all = append(all, v1.AdvisedText{Text: fault.Text(t.Text), Advice: fault.PrintableAdvice(t.Advice)})
	}
	return all
}
