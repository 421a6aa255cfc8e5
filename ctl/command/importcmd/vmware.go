package importcmd

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"ringo/api/advice"
	"ringo/api/v1"
	"ringo/config/vmimport"
	"ringo/control/imports/vmsource"
	"ringo/ctl/cli"
	"ringo/ctl/localfile"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
)

// errObstacles says that a VM cannot be imported, for reasons that were printed.
var errObstacles = errors.New("it has obstacles")

// importAll checks all VMs, and then imports one after the other.
func (m *importer) importAll(sources []vmsource.Source) error {
	vms, failures := make([]*vmsource.VM, len(sources)), make([]error, len(sources))
	var systems []*vmimport.System
	var slots []string
	for i, s := range sources {
		if vms[i], failures[i] = m.load(s); failures[i] == nil {
			systems, slots = append(systems, vms[i].System), append(slots, vms[i].Slots...)
		}
		s.CloseFiles()
	}
	if len(systems) == len(sources) { // else a flag may be meant for a VM that could not be read
		if i := slices.IndexFunc(m.skip, func(slot string) bool { return !slices.Contains(slots, slot) }); i >= 0 {
			return fmt.Errorf("%w: --skip-disk: no VM has a disk in %q", cli.ErrUsage, m.skip[i])
		}
	}
	if err := m.checkChoices(systems...); err != nil && len(systems) == len(sources) {
		return err
	}
	var labels []string
	for _, s := range sources {
		labels = append(labels, s.String())
	}
	taken := map[string]vmsource.Source{}
	return m.importEach(labels, func(i int) error {
		if failures[i] != nil {
			return failures[i]
		}
		return m.importOne(sources[i], taken)
	})
}

// importEach calls importOne for each label. A VM that fails does not stop the
// others.
func (m *importer) importEach(labels []string, importOne func(i int) error) error {
	var failed []error
	for i, label := range labels {
		err := importOne(i)
		if m.cmd.Context().Err() != nil || err != nil && len(labels) == 1 {
			return fmt.Errorf("%s: %w", label, cmp.Or(err, m.cmd.Context().Err()))
		}
		if err != nil {
			if !errors.Is(err, errObstacles) {
				cli.Note(m.cmd, label)("%s", advice.Text(err))
			}
			failed = append(failed, fmt.Errorf("%s: %s", cli.OneLine(label), advice.Text(err)))
		}
	}
	if len(failed) == 0 {
		return nil
	}
	verb := "were not"
	if m.dryRun {
		verb = "cannot be"
	}
	return fmt.Errorf("%d of %d VMs %s imported:\n%w", len(failed), len(labels), verb, errors.Join(failed...))
}

// checkOneVM refuses NAME and --skip-disk when there is more than one VM.
func (m *importer) checkOneVM(count int) error {
	if count > 1 && (m.choices.Name != "" || len(m.skip) > 0) {
		return fmt.Errorf("%w: NAME and --skip-disk are for one VM, and the addresses name %d; each VM needs a whole address", cli.ErrUsage, count)
	}
	return nil
}

// load reads a VM, and opens its disks.
func (m *importer) load(s vmsource.Source) (*vmsource.VM, error) {
	return vmsource.Load(m.cmd.Context(), s, prepareUpload, m.skip)
}

// prepareUpload makes the checks on a disk's files that are possible before the
// transfer.
func prepareUpload(d vmimport.Drive, t diskimage.Tree) (disk vmimport.Disk, err error) {
	open := func(name string) (diskimage.File, error) { return t.Open(path.Join(path.Dir(d.Path), name)) }
	f, err := t.Open(d.Path)
	if err != nil {
		return disk, err
	}
	head, err := io.ReadAll(io.LimitReader(f.Reader(), 64<<10))
	isDescriptor := diskimage.IsDescriptor(head)
	switch {
	case err != nil:
		return disk, err
	case d.CD:
	case d.Parents != nil || diskimage.ParentName(head) != "":
		return disk, errors.New("it is a differencing VMDK image, a delta disk of a snapshot or a linked clone; let the node read it, with --direct or from a share")
	case !isDescriptor && !strings.HasPrefix(string(head), "KDMV"):
		return disk, errors.New("it is neither a VMDK descriptor nor a sparse VMDK image, and may be encrypted")
	}
	if disk.File, err = localfile.PrepareUpload(f, open); err != nil || !isDescriptor {
		return disk, err
	}
	// A flat disk goes straight to its volume, where an archive would first be stored whole.
	flat, ok, err := diskimage.Flat(disk.File)
	if err != nil || !ok {
		return disk, err
	}
	if err := vmsource.CheckCapacity(d, flat.Size()); err != nil {
		return disk, err
	}
	plain, err := imagefile.IsTakenRaw(flat)
	return vmimport.Disk{File: flat, Raw: !plain}, err
}

// importOne reads a VM's description again, because importing the earlier VMs
// may have taken hours. taken has the names that the earlier VMs use.
func (m *importer) importOne(s vmsource.Source, taken map[string]vmsource.Source) error {
	defer s.CloseFiles()
	vm, err := m.load(s)
	if err != nil {
		return err
	}
	// Copies of a VM may have its UUID, and names that come out the same.
	if name := m.importedAs(vm.System); name != "" {
		if other := taken[name]; other != nil {
			return sameName(other.String(), name)
		}
		taken[name] = s
		cli.Note(m.cmd, s.String())("was imported before, as %s", name)
		return nil
	}
	p, err := m.checkedPlan(s, vm, taken)
	if err != nil {
		return err
	}
	m.tell(s.String(), vm.Notes, p.Notes)
	if m.dryRun {
		return cli.WriteSaved(m.cmd.OutOrStdout(), "---\n"+string(p.describe()))
	}
	if server, ok := s.(*vmsource.Server); ok && vm.Running {
		cli.Note(m.cmd, s.String())("shutting the guest down")
		if err := server.ShutDown(m.cmd.Context(), m.server.shutdownTime); err != nil {
			return err
		}
		told := vm.Notes
		if vm, err = m.load(s); err != nil {
			return err
		}
		vm.Notes = slices.DeleteFunc(vm.Notes, func(n string) bool { return slices.Contains(told, n) })
		if vm.Running {
			return errors.New("it was started again")
		}
		if p, err = m.checkedPlan(s, vm, taken); err != nil {
			return err
		}
		m.tell(s.String(), vm.Notes)
	}
	if err := m.transfer(s, vm, p); err != nil {
		return errors.Join(err, errors.New("run the command again to resume: the node keeps finished volumes, and a partial one for an hour"))
	}
	return nil
}

func sameName(other, name string) error {
	return fmt.Errorf("%s gets the name %s too; import this VM by itself, with a NAME", other, name)
}

// importedAs returns the node's VM that has the source's name and UUID, or "".
func (m *importer) importedAs(s *vmimport.System) string {
	name := m.choices.Name
	if name == "" {
		name = vmimport.NameFrom(s.Name, vmimport.MaxName)
	}
	if v, err := m.c.VMs().Get(m.cmd.Context(), name); err != nil || s.UUID == "" || v.Definition.UUID != s.UUID {
		return ""
	}
	return name
}

// checkedPlan returns a VM's plan, or prints all that prevents its import.
func (m *importer) checkedPlan(s vmsource.Source, vm *vmsource.VM, taken map[string]vmsource.Source) (*CheckedPlan, error) {
	p, err := m.plan(vm.System, func(v v1.Volume) bool {
		ours, _ := m.readRecord(v.Name).owns(m, v)
		return ours
	})
	if err == nil {
		names := []string{p.Name}
		for _, v := range p.Volumes {
			names = append(names, v.Volume)
		}
		for _, name := range names {
			if other := taken[name]; other != nil && other != s {
				err = sameName(other.String(), name)
				break
			}
			taken[name] = s
		}
	}
	if len(vm.Obstacles) == 0 && err == nil {
		return p, nil
	}
	m.tell(s.String(), vm.Notes)
	if p != nil {
		m.tell(s.String(), p.Notes)
	}
	m.tell(s.String()+": obstacle", vm.Obstacles)
	return nil, cmp.Or(err, errObstacles)
}

// transfer makes the volumes, and defines the VM if the source has not changed meanwhile.
func (m *importer) transfer(s vmsource.Source, vm *vmsource.VM, p *CheckedPlan) error {
	for _, v := range p.Volumes {
		version := vm.Versions[v.Name]
		if v.Content != nil { // the OVF environment is small, and its checksum would tell of its passwords
			version = noVersion
		}
		if err := m.resume(v, version); err != nil {
			return fmt.Errorf("%s: %w", v.Volume, err)
		}
	}
	now, err := m.load(s)
	if err != nil {
		return err
	}
	if err := vm.CheckSame(now); err != nil {
		return err
	}
	if err := m.define(p); err != nil {
		return err
	}
	for _, v := range p.Volumes {
		m.removeRecord(v.Volume)
	}
	return nil
}
