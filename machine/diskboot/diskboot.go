package diskboot

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"ringo/boot/image"
	"ringo/boot/loader"
	"ringo/boot/loader/extlinux"
	"ringo/boot/loader/grub"
	"ringo/storage/block"
	"ringo/storage/ext4"
)

// ErrNothing says that a disk has nothing that can be started from here.
var ErrNothing = errors.New("it has no Linux that can be started")

// Memory is what the boot configuration has saved for later starts of a VM. A new VM has the zero value.
type Memory struct{ grub grub.Saved }

// Kernel is what a disk starts.
type Kernel struct {
	Image, Initrd image.File // Initrd may be nil
	Cmdline       string
	Title         string // of the menu's entry
	Path          string // of the kernel
	Where         string // its partition, for people
}

// configs are the places of boot configurations. A file system of /boot comes before the
// folder /boot of another one, which may hold what was there before.
var configs = []string{
	"/grub/grub.cfg", "/grub2/grub.cfg", "/boot/grub/grub.cfg", "/boot/grub2/grub.cfg",
	"/extlinux.conf", "/extlinux/extlinux.conf", "/boot/extlinux.conf", "/boot/extlinux/extlinux.conf",
}

// Find reads a disk until ctx ends. The kernel's files are read from it later, but not
// after ctx.
func Find(ctx context.Context, d block.Disk, m *Memory) (*Kernel, error) {
	d = newReading(ctx, d)
	k, err := find(d, m)
	if errors.Is(err, ErrNothing) || errors.Is(err, loader.ErrConfig) {
		if n := extendedPartition(d); n != 0 {
			err = fmt.Errorf("%w; partition %d is an extended partition, and logical partitions are not read", err, n)
		}
	}
	return k, err
}

func find(d block.Disk, m *Memory) (*Kernel, error) {
	volumes, found, err := survey(d)
	if err != nil {
		return nil, err
	}
	var list []loader.Volume
	for _, v := range volumes {
		list = append(list, v)
	}
	for _, path := range configs {
		for _, v := range volumes {
			config := loader.Ref{Volume: v, Path: path}
			if _, err := config.Open(); errors.Is(err, ext4.ErrAbsent) {
				continue
			}
			var c *loader.Choice
			var err error
			if strings.HasSuffix(path, "extlinux.conf") {
				c, err = extlinux.Choose(config)
			} else {
				c, err = grub.Choose(config, list, &m.grub)
			}
			if err != nil {
				return nil, errors.Join(fmt.Errorf("%s: %w", v.where, err), trouble(volumes))
			}
			return open(c)
		}
	}
	if err := trouble(volumes); err != nil {
		return nil, err
	}
	if len(volumes) > 0 {
		found = append(found, "none has a boot configuration (/boot/grub/grub.cfg or /boot/extlinux.conf)")
	}
	return nil, fmt.Errorf("%w: %s; it takes an installed Linux with /boot on ext4, or a kernel that the VM's definition names", ErrNothing, strings.Join(found, ", "))
}

// trouble is what was wrong with file systems when they were read. Configurations only see
// that a file is not there.
func trouble(volumes []*volume) error {
	var errs []error
	for _, v := range volumes {
		if v.err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", v.where, v.err))
		}
	}
	return errors.Join(errs...)
}

// maxInitrds is how many initial RAM disks a kernel gets.
const maxInitrds = 64

// open opens the files of a choice.
func open(c *loader.Choice) (*Kernel, error) {
	problem := func(err error) error { return fmt.Errorf("the boot menu's entry %.200q: %w", c.Title, err) }
	k := &Kernel{Cmdline: c.Cmdline, Title: c.Title, Path: c.Kernel.Path}
	var err error
	if k.Image, err = c.Kernel.Open(); err != nil {
		return nil, problem(err)
	}
	k.Where = c.Kernel.Volume.(*volume).where
	if len(c.Initrd) > maxInitrds {
		return nil, problem(fmt.Errorf("%w: %d initial RAM disks", loader.ErrLimit, len(c.Initrd)))
	}
	var parts chain
	for _, r := range c.Initrd {
		f, err := r.Open()
		if err != nil {
			return nil, problem(err)
		}
		parts = append(parts, f)
	}
	if len(parts) > 0 {
		k.Initrd = parts
	}
	return k, nil
}
