package hv

import (
	"context"
	"fmt"
	"strings"

	"ringo/boot"
	"ringo/machine"
	"ringo/machine/diskboot"
)

// Files are a guest's boot files, which are loaded again at each reset.
type Files struct {
	Kernel  boot.File
	Initrd  boot.File   // nil: none
	Modules []boot.File // as many as Config has
	Close   func() error
}

// files opens the boot files for one run.
func (c *Config) files() (*Files, error) {
	if c.Installed || c.Firmware.Kind != machine.NoFirmware {
		return nil, nil
	}
	if c.Files != nil {
		return c.Files()
	}
	f := &Files{Kernel: boot.Bytes(c.Kernel), Close: func() error { return nil }}
	if len(c.Initrd) > 0 {
		f.Initrd = boot.Bytes(c.Initrd)
	}
	for _, m := range c.Modules {
		f.Modules = append(f.Modules, boot.Bytes(m.Data))
	}
	return f, nil
}

// kernelSource finds the kernel of a board, in its boot files or on its first disk.
type kernelSource struct{ board *board }

// kernel returns the kernel to boot. A disk is read each time, because the guest may have installed
// another kernel; ctx bounds that.
func (s kernelSource) kernel(ctx context.Context) (*machine.Kernel, error) {
	b := s.board
	c := &b.vm.cfg
	if c.Installed {
		return s.installed(ctx)
	}
	if b.files == nil {
		var err error
		if b.files, err = c.files(); err != nil {
			return nil, err
		}
	}
	k := &machine.Kernel{Image: b.files.Kernel, Initrd: b.files.Initrd, Cmdline: c.Cmdline, Protocol: c.Protocol, Name: c.KernelName}
	for i, m := range c.Modules {
		k.Modules = append(k.Modules, boot.Module{File: b.files.Modules[i], Name: m.Name, Cmdline: m.Cmdline})
	}
	return k, nil
}

// installed returns the kernel that the first disk's boot configuration selects.
func (s kernelSource) installed(ctx context.Context) (*machine.Kernel, error) {
	b := s.board
	c := &b.vm.cfg
	if b.backends == nil || len(b.backends.Disks) == 0 {
		return nil, fmt.Errorf("%w: there is none", ErrDisk)
	}
	d := &b.backends.Disks[0]
	k, err := diskboot.Find(ctx, d, &b.vm.bootMemory)
	if err != nil {
		return nil, fmt.Errorf("%w: %s: %w", ErrDisk, d.Name, err)
	}
	b.logf("%s boots %q: %q of %s", d.Name, k.Title, k.Path, k.Where)
	return &machine.Kernel{
		Image: k.Image, Initrd: k.Initrd, Cmdline: strings.TrimSpace(k.Cmdline + " " + c.Cmdline), Protocol: c.Protocol, Name: k.Path,
	}, nil
}
