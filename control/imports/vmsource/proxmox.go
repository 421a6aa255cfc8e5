package vmsource

import (
	"cmp"
	"errors"
	"io"
	"io/fs"
	"path"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/boot/firmware/varstore"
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
	find := func(names []string) string { return s.find(l, names) }
	l.System = vm.Convert(find, l.open, l.skip)
	l.Findings, l.Name = vm.Findings, cmp.Or(l.Name, "vm-"+s.stem())
	if l.Firmware == bundle.FirmwareUEFI {
		if l.UEFIVariables, err = readVariables(l, vm.VariablesDrive(find)); err != nil {
			l.Note("%s; efidisk0 cannot be read: %s", vmimport.NoUEFIVariables, advice.Text(err))
		}
	}
	l.Note(mustBeOff)
	return nil
}

// readVariables returns the flash that a drive begins with.
func readVariables(l *loader, d vmimport.Drive) ([]byte, error) {
	if d.Obstacle != "" {
		return nil, errors.New(d.Obstacle)
	}
	chain, err := l.files.tree(d, io.Discard).OpenChain(d.Path, d.Format, "")
	if err != nil {
		return nil, err
	}
	flash, err := chain.Head(varstore.FlashSize)
	if err != nil {
		return nil, err
	}
	if _, err := varstore.Read(flash); err != nil {
		return nil, errors.New("it has no intact variables of OVMF")
	}
	return flash, nil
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
