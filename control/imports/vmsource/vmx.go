package vmsource

import (
	"cmp"
	"io/fs"
	"path"
	"slices"
	"strings"

	"ringo/config/vmware"
	"ringo/internal/lazyregexp"
	"ringo/internal/limits"
)

// vmx is a VM of VMware in a folder.
type vmx struct {
	inFolder
	toUTF8    func([]byte) ([]byte, error)
	limit     uint64
	datastore bool // ESXi may be using the folder as a datastore
}

// VMX returns the VM of a .vmx file on a PC.
func VMX(f Folder, file, label string, toUTF8 func([]byte) ([]byte, error)) Source {
	return &vmx{inFolder{f, file, label}, toUTF8, limits.VMXFile, false}
}

var (
	// extentFile matches the files that a VMDK descriptor names.
	extentFile = lazyregexp.New(`(?i)-(flat|delta|sesparse|ctk|rdmp?|digest|[sf]\d{3,})\.vmdk$`)
	// onDatastore matches the prefix of an ESXi path, up to the root of the datastore.
	onDatastore = lazyregexp.New(`^/vmfs/volumes/[^/]+/`)
)

func (s *vmx) read(l *loader) error {
	text, err := s.readText(l, s.limit, s.toUTF8)
	if err != nil {
		return err
	}
	vm, err := vmware.ParseVMX(text)
	if err != nil {
		return err
	}
	vm.Name = cmp.Or(vm.Name, s.stem())
	s.locate(l, vm)
	l.System = vm.Convert(l.open, l.skip)
	l.Findings = vm.Findings
	dir := path.Dir(s.file)
	names, err := s.Names(l.ctx, dir)
	// ESXi locks each file that is open on an NFS 3 datastore, and has a swap file while the VM runs.
	if i := slices.IndexFunc(names, func(n string) bool {
		return strings.EqualFold(n, path.Base(s.file)+".lck") || s.datastore && (strings.HasPrefix(n, ".lck-") || hasExtension(n, ".vswp"))
	}); i >= 0 {
		l.Refuse("%.200q says that the VM is in use; shut it down and close it in VMware, or remove that file if this is a copy", names[i])
	}
	for _, name := range withExtension(names, ".vmdk") {
		file := path.Join(dir, name)
		if _, parent := l.files.known[file]; !parent && !extentFile.MatchString(name) && !slices.ContainsFunc(vm.Drives, func(d vmware.Drive) bool { return d.Path == file }) {
			l.Note("%.200q is left out, since it is no disk of the VM as it is now", name)
		}
	}
	return err
}

// locate finds the drives' files, even if the folder was copied from a datastore or from Windows and the paths no
// longer match.
func (s *vmx) locate(l *loader, vm *vmware.VM) {
	named, dir := slices.Clone(vm.Drives), path.Dir(s.file)
	for i := range vm.Drives[:min(len(named), maxDrives)] {
		d := &vm.Drives[i]
		name := path.Join(dir, d.Path)
		if elsewhere := path.IsAbs(d.Path) || !fs.ValidPath(name) || strings.Contains(d.Path, ":"); !elsewhere || d.Obstacle != "" {
			d.Path = cmp.Or(s.findLoosely(l.ctx, name), name)
			continue
		}
		// Disks of one VM on two datastores often have the same name.
		base, found := path.Base(d.Path), ""
		if !slices.ContainsFunc(named, func(o vmware.Drive) bool { return o.Path != d.Path && strings.EqualFold(path.Base(o.Path), base) }) {
			found = cmp.Or(s.findLoosely(l.ctx, onDatastore.ReplaceAllString(d.Path, "")), s.findLoosely(l.ctx, path.Join(dir, base)))
		}
		switch {
		case found == "":
			d.Obstacle = "it lies outside the VM's folder; copy it into that, and correct its fileName in the .vmx file"
			continue
		case path.Dir(found) == dir:
			vm.Note("%.200q is taken from the VM's folder", d.Path)
		default:
			vm.Note("%.200q is taken from %.200q", d.Path, found)
		}
		d.Path = found
	}
}
