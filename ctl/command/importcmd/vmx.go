package importcmd

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"ringo/ctl/cli"
	"ringo/ctl/localfile"
	"ringo/ctl/vmware"
	"ringo/internal/limits"
	"ringo/storage/diskimage"
)

// FindVMX returns the .vmx file, or the .vmtx file of a template, that a path names or that its folder has; "" if the path is another file.
func FindVMX(name string) (string, error) {
	has := func(name, extension string) bool {
		return strings.EqualFold(filepath.Ext(name), extension) && !strings.HasPrefix(filepath.Base(name), "._")
	}
	if info, err := os.Stat(name); err != nil || !info.IsDir() {
		if err != nil || !has(name, ".vmx") && !has(name, ".vmtx") {
			return "", err
		}
		return filepath.EvalSymlinks(name)
	}
	entries, err := os.ReadDir(name)
	if err != nil {
		return "", err
	}
	extension := ".vmtx"
	if slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return has(e.Name(), ".vmx") }) {
		extension = ".vmx"
	}
	if entries = slices.DeleteFunc(entries, func(e fs.DirEntry) bool { return !has(e.Name(), extension) }); len(entries) != 1 {
		return "", fmt.Errorf("the folder %s has %d .vmx files or templates; name the file to import", name, len(entries))
	}
	return filepath.Join(name, entries[0].Name()), nil
}

// vmxSource is a VM in a folder. It reads nothing outside that.
type vmxSource struct {
	path  string
	files localfile.Folder
}

func (s *vmxSource) String() string { return s.path }

// extentFile matches the files that a VMDK descriptor names.
var extentFile = regexp.MustCompile(`(?i)-(flat|delta|sesparse|ctk|rdmp?|digest|[sf]\d{3,})\.vmdk$`)

func (s *vmxSource) read(ctx context.Context) (*vmware.VM, func(context.Context) error, error) {
	text, err := cli.ReadFile(ctx, s.path, limits.VMXFile)
	if err != nil {
		return nil, nil, err
	}
	vm, err := vmware.ParseVMX(text)
	if err != nil {
		return nil, nil, err
	}
	dir, name := filepath.Split(s.path)
	s.files.Context, s.files.Path = ctx, filepath.Clean(dir)
	vm.Name = cmp.Or(vm.Name, strings.TrimSuffix(name, filepath.Ext(name)))
	s.locate(vm)
	entries, err := os.ReadDir(s.files.Path)
	for _, e := range entries {
		switch name := e.Name(); {
		case strings.EqualFold(name, filepath.Base(s.path)+".lck"):
			vm.Refuse("%.200q says that the VM is in use; shut it down and close it in VMware, or remove that lock if this is a copy", name)
		case !strings.EqualFold(path.Ext(name), ".vmdk") || extentFile.MatchString(name) || strings.HasPrefix(name, "._"):
		case !slices.ContainsFunc(vm.Drives, func(d vmware.Drive) bool { return d.Path == name }):
			vm.Note("%.200q is left out, since it is no disk of the VM as it is now", name)
		}
	}
	return vm, nil, err
}

// locate finds the drives' files in a folder that was copied from a datastore or from Windows.
func (s *vmxSource) locate(vm *vmware.VM) {
	named := slices.Clone(vm.Drives)
	for i := range vm.Drives {
		d := &vm.Drives[i]
		name := path.Clean(d.Path)
		if elsewhere := !fs.ValidPath(name) || strings.Contains(name, ":"); elsewhere && d.Obstacle == "" {
			name = path.Base(name)
			// Disks of one VM on two datastores often have the same name.
			namesake := slices.ContainsFunc(named, func(o vmware.Drive) bool { return o.Path != d.Path && strings.EqualFold(path.Base(o.Path), name) })
			if namesake || localfile.Near(s.files.Path, name) == "" {
				d.Obstacle = "it lies outside the VM's folder; copy it into that, and correct its fileName in the .vmx file"
				continue
			}
			vm.Note("%.200q is taken from the VM's folder", d.Path)
		}
		d.Path = cmp.Or(localfile.Near(s.files.Path, name), d.Path)
	}
}

func (s *vmxSource) open(_ context.Context, _, name string) (diskimage.File, string, error) {
	f, err := s.files.Open(name)
	if err != nil {
		return f, "", err
	}
	info, err := s.files.Files[len(s.files.Files)-1].Stat()
	if err != nil {
		return f, "", err
	}
	absolute, err := filepath.Abs(filepath.Join(s.files.Path, name))
	return f, fmt.Sprint(absolute, " ", info.Size(), info.ModTime().UnixNano()), err
}

func (s *vmxSource) close() {
	s.files.Close()
	s.files.Files = nil
}
