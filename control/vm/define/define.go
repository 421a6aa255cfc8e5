package define

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/config/settings"
	"ringo/config/strict"
	"ringo/control/configuration"
	"ringo/control/fault"
	"ringo/control/version"
	"ringo/control/vm/vms"
	"ringo/node/errdefs"
	"ringo/node/vm"
)

// draft is a valid definition that is not stored yet.
type draft struct {
	*bundle.Definition
	vm *bundle.VM
}

// parse checks a definition. Its error names the lines and keys of the text.
func (s *Editor) parse(text []byte) (*draft, error) {
	b := s.Node.Config.Bundle()
	if b == nil {
		return nil, errdefs.ErrNoSettings
	}
	x, err := bundle.ReadDefinition(text)
	if err != nil {
		return nil, fault.InText(err)
	}
	d := &draft{Definition: x}
	if d.vm, err = b.ParseVM(text); err != nil {
		return nil, fault.InText(err)
	}
	return d, nil
}

// parseAs parses the definition of the VM with the given name. It fails if the text names another VM.
func (s *Editor) parseAs(name string, text []byte) (*draft, error) {
	if x, err := bundle.ReadDefinition(text); err == nil && x.Name != name && x.Name != "" {
		message := advice.Compose(fmt.Sprintf("found %s, expected %s", x.Name, name), remedy.RenameVM)
		return nil, fault.Fields(v1.Problem{Line: settings.LineOf(x.Source, x.Prefix+"name"), Field: "name", Message: message.Text, Advice: message.Advice})
	}
	return s.parse(text)
}

// obstacles lists what would keep a VM from ever starting. planned are volumes that are yet to be
// made. What the VM has already is not looked at again. stored is nil for a new VM.
func (s *Editor) obstacles(d *draft, stored *vms.Stored, planned []string) (all []v1.Problem) {
	say := func(key, format string, args ...any) {
		all = append(all, v1.Problem{Line: settings.LineOf(d.Source, d.Prefix+key), Field: key, Message: advice.Sprintf(format, args...)})
	}
	last, total := &bundle.VM{}, s.VMs.MaxMemory()
	if stored != nil {
		last, total = cmp.Or(stored.Parsed, last), stored.Store.MaxMemory()
	}
	if least := d.vm.MinMemory(); least > total && least > last.MinMemory() {
		say("memory", "%s is more than this node has for VMs (%dM)", bundle.FormatSize(least), total>>20)
	}
	if key, why := s.whyCPUsNeverFit(d.vm, stored); why != "" {
		say(key, "the VM %s", why)
	}
	for i, a := range d.vm.USB {
		if slices.Contains(last.USB, a) {
			continue
		}
		if why := s.Node.USB.Obstacle(a); why != "" {
			say(fmt.Sprintf("usb[%d]", i), "%s", why)
		}
	}
	for i, a := range d.vm.PCI {
		if why := s.Node.VMs.PCIObstacle(a); why != "" && !slices.Contains(last.PCI, a) {
			say(fmt.Sprintf("pci[%d]", i), "%s", why)
		}
	}
	for i, k := range d.vm.DisksAndMedia() {
		key := fmt.Sprintf("disks[%d]", i)
		if medium := i - len(d.vm.Disks); medium >= 0 {
			key, k.ReadOnly = "cdroms", true
		}
		had := slices.ContainsFunc(last.DisksAndMedia(), func(o bundle.Disk) bool { return o.Source() == k.Source() })
		switch {
		case had || slices.Contains(planned, k.Volume):
		case k.Volume != "":
			if why := s.whyNotVolume(d.Name, &k); why != "" {
				say(key, "%s", why)
			}
		case k.Device != "":
			b := s.Node.Config.Bundle()
			var others []*bundle.VM
			for j := range b.VMs {
				if b.VMs[j].Name != d.Name && !k.ReadOnly {
					others = append(others, &b.VMs[j])
				}
			}
			if err := s.Node.Disks.CheckUnused(k.Device, b.Pools, others); err != nil {
				say(key, "%v", err)
			} else if k.Device == b.Node.State {
				say(key, "%s holds the node's settings", k.Device)
			}
		}
	}
	return all
}

func (s *Editor) whyNotVolume(name string, k *bundle.Disk) string {
	v, err := s.Volumes.Find(k.Volume)
	var others []string
	if err == nil && !k.ReadOnly {
		users, _ := s.Node.VMs.OtherUsers(context.Background(), name, []string{k.Volume}) // as far as the nodes answer
		others = users[k.Volume]
	}
	switch {
	case err != nil:
		return fault.Summary(err)
	case s.Volumes.ReplicaOf(k.Volume) != "":
		return k.Volume + " belongs to the replica " + s.Volumes.ReplicaOf(k.Volume)
	case k.ReadOnly:
	case v.Swap:
		return k.Volume + " is the node's swap"
	case v.Template:
		return k.Volume + " is a template; take a clone of it"
	case len(others) > 0:
		return k.Volume + " belongs to the VM " + strings.Join(others, ", ")
	}
	return ""
}

// Define creates a VM from a user's text. With n.DryRun it only checks the text.
func (s *Editor) Define(n v1.NewDefinition) (v1.Defined, error) {
	return s.define(change{text: []byte(n.Text), force: n.Force, dryRun: n.DryRun})
}

// define saves a new VM under the name in its text.
func (s *Editor) define(c change) (v1.Defined, error) {
	d, err := s.parse(c.text)
	if err != nil {
		return v1.Defined{}, err
	}
	defer s.Locks.VM(d.Name)()
	c.name = d.Name
	if text, err := withTPM(d.Text, d.vm, nil); err != nil {
		return v1.Defined{}, err
	} else if !bytes.Equal(text, d.Text) { // otherwise errors name the lines of the user's own text
		c.text = text
	}
	result, err := s.save(context.Background(), c)
	if err != nil || c.dryRun {
		return result, err
	}
	return s.stored(result)
}

// checkRuns refuses a definition that this machine cannot run.
func (s *Editor) checkRuns(d *draft) error {
	_, err := s.Node.VMs.Validate(d.Name, d.Text)
	if _, explained := errors.AsType[bundle.Problems](err); err != nil && !explained {
		return fault.Fields(v1.Problem{Message: advice.Text(err)})
	}
	return d.locate(err)
}

// locate translates problems that the node found in its own ringo.yaml to the lines of the draft's
// text. Other errors, and problems that involve other entries, are returned unchanged.
func (d *draft) locate(err error) error {
	wrong, _ := errors.AsType[bundle.Problems](err)
	if len(wrong) == 0 || slices.ContainsFunc(wrong, func(p *bundle.Problem) bool { return p.VM != d.Name }) {
		return err
	}
	var located bundle.Problems
	for _, p := range wrong {
		key := p.KeyInVM()
		located = append(located, &bundle.Problem{Line: settings.LineOf(d.Source, d.Prefix+key), Key: key, Err: p.Err, Msg: p.Msg})
	}
	return fault.InText(located)
}

// stored completes a result from the VM as it is now.
func (s *Editor) stored(result v1.Defined) (v1.Defined, error) {
	now, err := s.VMs.LookupStored(result.Name, nil)
	if err != nil {
		return result, err
	}
	result.Text, result.Pending = string(now.Text), now.Next != nil
	return result, nil
}

// edited applies edits to a definition.
func edited(text []byte, edits []v1.Edit) ([]byte, error) {
	all := make([]settings.Edit, len(edits))
	for i, e := range edits {
		all[i] = settings.Edit(e)
	}
	text, err := settings.ApplyEdits(text, all)
	if failed, ok := errors.AsType[*settings.EditError](err); ok {
		return nil, fault.Field(failed.Key, "%v", err)
	} else if err != nil {
		return nil, fault.Field("", "%v", err)
	}
	return text, nil
}

// Patch changes keys of a definition, and keeps the rest of its text. After an error no new volume
// is left.
func (s *Editor) Patch(ctx context.Context, name string, p v1.VMPatch, pre version.Precondition) (result v1.Defined, err error) {
	if p.Text == "" || len(p.Edits)+len(p.NewDisks) > 0 {
		defer func() {
			err = fault.WithoutLines(err, nil)
			for i := range result.Warnings {
				result.Warnings[i].Line = 0
			}
		}()
	}
	defer s.Locks.VM(name)()
	last, err := s.VMs.LookupStored(name, pre)
	if err != nil {
		return result, err
	}
	volumes, err := s.nameDisks(diskPlace{vm: last.Name, home: homeOf(last.Latest()), shared: last.Protected}, p.NewDisks)
	if err != nil {
		return result, err
	}
	password, err := passwordEdits(p.Password)
	if err != nil {
		return result, err
	}
	memory := last.Store.MaxMemory()
	edits := slices.Concat(p.Edits, password, raiseMemoryMax(last.Parsed, memory, p.Edits), endHotAdd(last.Parsed, memory, p.Edits))
	for i, volume := range volumes {
		edits = append(edits, withNewDisk(volume, p.NewDisks[i].Bus))
	}
	text, err := edited([]byte(cmp.Or(p.Text, string(last.Text))), edits)
	if err != nil {
		return result, err
	}
	var made []string
	result, err = s.save(ctx, change{name: name, text: text, last: last, planned: volumes, force: p.Force, dryRun: p.DryRun, prepare: func() error {
		for i, volume := range volumes {
			if err := s.Volumes.Create(volume, p.NewDisks[i].Size, 0); err != nil {
				return err
			}
			made = append(made, volume)
		}
		return nil
	}})
	switch {
	case err != nil && len(made) > 0 && !errors.Is(err, vm.ErrInDoubt):
		return result, errors.Join(err, s.Discard(made))
	case err != nil || p.DryRun:
		return result, err
	}
	return s.stored(result)
}

// VersionIs returns a precondition that the VM still has the version seen. It detects a concurrent change through
// another node.
func VersionIs(seen string) version.Precondition {
	return func(current string) error {
		if current != seen {
			return errcode.Stale.New("the VM was changed at the same time", "try again")
		}
		return nil
	}
}

// withVolume appends a volume to disks or cdroms.
func withVolume(list, volume string) v1.Edit {
	return v1.Edit{Op: v1.EditAdd, Key: list, Value: fmt.Sprintf("{volume: %q}", volume), YAML: true}
}

// withNewDisk appends a disk whose volume is named after the VM. bus may be empty.
func withNewDisk(volume, bus string) v1.Edit {
	keys := fmt.Sprintf("volume: %q", volume)
	if bus != "" {
		keys += fmt.Sprintf(", bus: %q", bus)
	}
	if serial := bundle.SerialForNewVolume(volume); serial != "" {
		keys += fmt.Sprintf(", serial: %q", serial)
	}
	return v1.Edit{Op: v1.EditAdd, Key: "disks", Value: "{" + keys + "}", YAML: true}
}

// homeOf returns the pool of a VM's first volume, or "".
func homeOf(d *v1.Definition) (home string) {
	for _, k := range d.Disks {
		pool, _, _ := strings.Cut(k.Volume, "/")
		home = cmp.Or(home, pool)
	}
	return home
}

// diskPlace says where the volumes of a VM's new disks go.
type diskPlace struct {
	vm     string
	home   string   // the default pool; may be empty
	shared bool     // they need a cluster pool
	taken  []string // volumes that are about to be made
}

// nameDisks chooses unused names for the volumes of new disks.
func (s *Editor) nameDisks(at diskPlace, disks []v1.NewDisk) (volumes []string, err error) {
	for _, k := range disks {
		pool, err := s.choosePool(cmp.Or(k.Pool, at.home), at.shared)
		if err != nil {
			return nil, err
		}
		for n := 0; ; n++ {
			volume := volumeName(pool, at.vm, fmt.Sprint("-disk", n))
			if _, absent := s.Volumes.Find(volume); absent != nil && !slices.Contains(volumes, volume) && !slices.Contains(at.taken, volume) {
				volumes = append(volumes, volume)
				break
			}
		}
	}
	return volumes, nil
}

// volumeName names a volume after its VM, within the length that a pool allows.
func volumeName(pool, vm, suffix string) string {
	return pool + "/" + vm[:min(len(vm), 63-len(suffix))] + suffix
}

// choosePool checks the pool that was asked for, or takes the only one. An HA VM needs a cluster pool.
func (s *Editor) choosePool(asked string, shared bool) (string, error) {
	var fit []string
	for _, p := range s.Node.Pools.Stores() {
		if !shared || s.Node.Pools.ClusterPool(p.Name) != nil {
			fit = append(fit, p.Name)
		}
	}
	kind := "pool"
	if shared {
		kind = "cluster pool, which an HA VM needs"
	}
	switch {
	case slices.Contains(fit, asked):
		return asked, nil
	case len(fit) == 0:
		return "", fault.FieldWithRemedy("pool", remedy.CreatePool, "the node has no usable %s", kind)
	case asked != "":
		return "", fault.Field("pool", "%s is no usable %s; there are: %s", asked, kind, strings.Join(fit, ", "))
	case len(fit) > 1:
		return "", fault.Field("pool", "say where the disk goes; there are: %s", strings.Join(fit, ", "))
	}
	return fit[0], nil
}

// Discard deletes the volumes that a failed operation created.
func (s *Editor) Discard(volumes []string) error {
	defer s.Events.Changed("volumes")
	return s.Node.Pools.DeleteVolumes(volumes)
}

// tidy rewrites a definition that a program has made: without keys that only state a default, and
// with the spelling and the comments of the text that it replaces. Its error has no lines.
func (s *Editor) tidy(name string, text []byte) ([]byte, error) {
	want, err := s.parse(text)
	if err != nil {
		return nil, fault.WithoutLines(err, nil)
	}
	var keep []string
	last, absent := s.VMText(name)
	if absent != nil {
		keep = append(keep, "machine") // its default follows the VM's devices
	}
	// Only a text that means the same as want is taken, and want has been checked against the other VMs.
	b := s.Node.Config.Bundle().WithoutVMs()
	return settings.Rewrite([]byte(last.Text), text, func(text []byte) bool {
		d, err := b.ParseVM(text)
		return err == nil && d.Same(want.vm)
	}, keep...)
}

// checkNewValues refuses a definition that adds a damaged key or certificate, or enables fault tolerance where it
// cannot start.
func (s *Editor) checkNewValues(d *draft, last *vms.Stored) error {
	if err := s.checkFaultTolerance(d.vm, last); err != nil {
		return err
	}
	wrong := configuration.Strictly(s.Node.Config.Bundle(), s.Cluster, func(c *strict.Checker) bundle.Problems { return c.CheckVM(d.vm) })
	if wrong == nil {
		return nil
	}
	for _, p := range wrong {
		p.Line = settings.LineOf(d.Source, d.Prefix+p.Key)
	}
	return fault.InText(wrong)
}
