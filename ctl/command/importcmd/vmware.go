package importcmd

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"ringo/api/v1"
	"ringo/config/vmimport"
	"ringo/ctl/cli"
	"ringo/ctl/localfile"
	"ringo/ctl/vmware"
	"ringo/storage/diskimage"
	"ringo/storage/imagefile"
)

// vmwareSource is a VM of VMware, in a folder or on a server.
type vmwareSource interface {
	// String names it in messages.
	String() string
	// read returns the VM as it is now. If it runs and may be shut down, that is no obstacle, and shutDown is not nil.
	read(ctx context.Context) (vm *vmware.VM, shutDown func(context.Context) error, err error)
	// open returns a file, and a text that differs for any other file or state of it.
	open(ctx context.Context, datastore, path string) (f diskimage.File, version string, err error)
	// close closes the files that are open.
	close()
}

// vmwareVM is a source at one moment.
type vmwareVM struct {
	*vmware.VM
	source   vmwareSource
	system   *vmimport.System
	shutDown func(context.Context) error // nil if it is off
	versions map[string]string           // of each disk, by its Name
}

// errObstacles says that a VM cannot be imported, for reasons that were printed.
var errObstacles = errors.New("it has obstacles")

// importAll checks all VMs, and then imports one after the other. One that fails does not stop the rest.
func (m *importer) importAll(sources []vmwareSource) error {
	vms, failures := make([]*vmwareVM, len(sources)), make([]error, len(sources))
	var systems []*vmimport.System
	var slots []string
	for i, s := range sources {
		if vms[i], failures[i] = m.load(s); failures[i] == nil {
			systems = append(systems, vms[i].system)
			for _, d := range vms[i].Drives {
				slots = append(slots, d.Slot())
			}
		}
		s.close()
	}
	if len(systems) == len(sources) { // else a flag may be meant for a VM that could not be read
		if i := slices.IndexFunc(m.skip, func(slot string) bool { return !slices.Contains(slots, slot) }); i >= 0 {
			return fmt.Errorf("%w: --skip-disk: no VM has a disk in %q", cli.ErrUsage, m.skip[i])
		}
	}
	if err := m.checkChoices(systems...); err != nil && len(systems) == len(sources) {
		return err
	}
	var failed []error
	taken := map[string]vmwareSource{}
	for i, s := range sources {
		err := failures[i]
		if err == nil {
			err = m.importOne(s, taken)
		}
		if m.cmd.Context().Err() != nil || err != nil && len(sources) == 1 {
			return fmt.Errorf("%s: %w", s, cmp.Or(err, m.cmd.Context().Err()))
		}
		if err != nil {
			if !errors.Is(err, errObstacles) {
				cli.Note(m.cmd, s.String())("%v", err)
			}
			failed = append(failed, fmt.Errorf("%s: %v", cli.OneLine(s.String()), err))
		}
	}
	if len(failed) == 0 {
		return nil
	}
	verb := "were not"
	if m.dryRun {
		verb = "cannot be"
	}
	return fmt.Errorf("%d of %d VMs %s imported:\n%w", len(failed), len(sources), verb, errors.Join(failed...))
}

// load reads a VM, and opens its disks.
func (m *importer) load(s vmwareSource) (*vmwareVM, error) {
	ctx, vm := m.cmd.Context(), &vmwareVM{source: s, versions: map[string]string{}}
	var err error
	if vm.VM, vm.shutDown, err = s.read(ctx); err != nil {
		return nil, err
	}
	vm.system = vm.Convert(func(d vmware.Drive) (vmimport.Disk, error) { return vm.openDrive(ctx, d) }, m.skip)
	return vm, ctx.Err()
}

// openDrive checks a disk's files as far as that needs no transfer, and notes their version.
func (vm *vmwareVM) openDrive(ctx context.Context, d vmware.Drive) (disk vmimport.Disk, err error) {
	versions := sha256.New()
	defer func() { vm.versions[d.File()] = hex.EncodeToString(versions.Sum(nil)) }()
	open := func(name string) (diskimage.File, error) {
		f, version, err := vm.source.open(ctx, d.Datastore, path.Join(path.Dir(d.Path), name))
		fmt.Fprintln(versions, version)
		return f, err
	}
	f, err := open(path.Base(d.Path))
	if err != nil || vm.Running { // the extents of a running VM are locked
		return disk, err
	}
	head, err := io.ReadAll(io.LimitReader(f.Reader(), 64<<10))
	if err != nil {
		return disk, err
	}
	versions.Write(head) // a descriptor's CID changes with the first write after each start
	isDescriptor := diskimage.IsDescriptor(head)
	if !d.CD && !isDescriptor && !strings.HasPrefix(string(head), "KDMV") {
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
	if flat.Size() < d.Capacity {
		return disk, fmt.Errorf("its files have %d bytes, and the server says %d", flat.Size(), d.Capacity)
	}
	plain, err := imagefile.IsTakenRaw(flat)
	return vmimport.Disk{File: flat, Raw: !plain}, err
}

// importOne reads a VM anew, since earlier ones may have taken hours. taken has the names that those use.
func (m *importer) importOne(s vmwareSource, taken map[string]vmwareSource) error {
	defer s.close()
	vm, err := m.load(s)
	if err != nil {
		return err
	}
	// Copies of a VM may have its UUID, and names that come out the same.
	if name := m.importedAs(vm.system); name != "" {
		if other := taken[name]; other != nil {
			return sameName(other, name)
		}
		taken[name] = s
		cli.Note(m.cmd, s.String())("was imported before, as %s", name)
		return nil
	}
	p, err := m.judge(vm, taken)
	if err != nil {
		return err
	}
	m.tell(s.String(), vm.Notes, p.Notes)
	if m.dryRun {
		return cli.WriteSaved(m.cmd.OutOrStdout(), "---\n"+string(p.describe()))
	}
	if vm.shutDown != nil {
		cli.Note(m.cmd, s.String())("shutting the guest down")
		if err := vm.shutDown(m.cmd.Context()); err != nil {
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
		if p, err = m.judge(vm, taken); err != nil {
			return err
		}
		m.tell(s.String(), vm.Notes)
	}
	if err := m.transfer(vm, p); err != nil {
		return errors.Join(err, errors.New("run the command again to resume: the node keeps finished volumes, and a partial one for an hour"))
	}
	return nil
}

func sameName(other vmwareSource, name string) error {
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

// judge returns a VM's plan, or prints all that prevents its import.
func (m *importer) judge(vm *vmwareVM, taken map[string]vmwareSource) (*CheckedPlan, error) {
	p, err := m.plan(vm.system, func(v v1.Volume) bool {
		ours, _ := m.readRecord(v.Name).owns(m, v)
		return ours
	})
	if err == nil {
		names := []string{p.Name}
		for _, v := range p.Volumes {
			names = append(names, v.Volume)
		}
		for _, name := range names {
			if other := taken[name]; other != nil && other != vm.source {
				err = sameName(other, name)
				break
			}
			taken[name] = vm.source
		}
	}
	if len(vm.Obstacles) == 0 && err == nil {
		return p, nil
	}
	m.tell(vm.source.String(), vm.Notes)
	m.tell(vm.source.String()+": obstacle", vm.Obstacles)
	return nil, cmp.Or(err, errObstacles)
}

// transfer makes the volumes, and defines the VM if the source has not changed meanwhile.
func (m *importer) transfer(vm *vmwareVM, p *CheckedPlan) error {
	for _, v := range p.Volumes {
		version := vm.versions[v.Name]
		if v.Content != nil { // the OVF environment is small, and its checksum would tell of its passwords
			version = noVersion
		}
		if err := m.resume(v, version); err != nil {
			return fmt.Errorf("%s: %w", v.Volume, err)
		}
	}
	now, err := m.load(vm.source)
	if err != nil {
		return err
	}
	if now.Running || len(now.Obstacles) > 0 || !maps.Equal(now.versions, vm.versions) {
		return errors.New("it was started or changed during the transfer, so the disks that have changed must be copied again")
	}
	if err := m.define(p); err != nil {
		return err
	}
	for _, v := range p.Volumes {
		m.removeRecord(v.Volume)
	}
	return nil
}
