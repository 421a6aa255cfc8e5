package vmsource

import (
	"cmp"
	"errors"
	"io/fs"
	"path"

	"ringo/config/proxmox"
	"ringo/config/vmimport"
	"ringo/internal/limits"
)

// proxmoxVM is a Proxmox VE configuration file. It lies in or below a storage's folder, or beside copies of its
// disks.
type proxmoxVM struct{ inFolder }

func (s *proxmoxVM) read(l *loader) error {
	text, err := s.readText(l, limits.NodeVMXFile, vmimport.UnicodeOnly)
	if err != nil {
		return err
	}
	vm, err := proxmox.Parse(text)
	if err != nil {
		return err
	}
	l.System = vm.Convert(func(names []string) string { return s.find(l, names) }, l.open, l.skip)
	l.Findings, l.Name = vm.Findings, cmp.Or(l.Name, "vm-"+s.stem())
	l.Note(mustBeOff)
	return nil
}

const mustBeOff = "the files do not show whether the VM runs; it must be off, and the import fails if a disk is written to meanwhile"

// find returns the first of the named files that exists, or "". It looks beside the configuration, and for names
// with a directory also in the parent folders.
func (s *proxmoxVM) find(l *loader, names []string) string {
	for dir, own := path.Dir(s.file), true; l.ctx.Err() == nil; dir, own = path.Dir(dir), false {
		for _, name := range names {
			if !fs.ValidPath(name) || !own && path.Dir(name) == "." {
				continue
			}
			if _, err := l.files.open(path.Join(dir, name)); !errors.Is(err, fs.ErrNotExist) {
				return path.Join(dir, name) // any other error later becomes the drive's obstacle
			}
		}
		if dir == "." {
			break
		}
	}
	return ""
}
