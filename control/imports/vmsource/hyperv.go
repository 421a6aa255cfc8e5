package vmsource

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/config/vmimport"
	"ringo/internal/lazyregexp"
	"ringo/storage/diskimage"
)

// hyperVImages are the extensions of Hyper-V's disk files. The extensions of checkpoints come first.
var hyperVImages = []string{".avhdx", ".avhd", ".vhdx", ".vhd"}

// hyperV is a Hyper-V VM. Only its disks are read, because the format of .vmcx files is not documented.
type hyperV struct {
	inFolder
	dir     string // of the disks
	pattern string // a file's name, which may have wildcards; "" for all
}

// The defaults for a Hyper-V VM, whose own settings are unknown.
const (
	hyperVCPUs    = 2
	hyperVMemory  = 2 << 30
	hyperVNetwork = "switch"
)

// leaf is the newest image in a disk's chain.
type leaf struct {
	vmimport.Drive
	partitions
	base string
}

func (s *hyperV) read(l *loader) error {
	leaves, err := s.leaves(l)
	if err != nil {
		return err
	}
	slices.SortStableFunc(leaves, func(a, b leaf) int { return cmp.Compare(b.rank(), a.rank()) })
	l.System = &vmimport.System{
		Name: path.Base(s.file), VCPUs: hyperVCPUs, Memory: hyperVMemory, OS: bundle.OSLinux, Firmware: bundle.FirmwareBIOS,
		NICs: []vmimport.NIC{{Network: hyperVNetwork, Model: bundle.ModelE1000e}},
	}
	var taken []leaf
	for _, x := range leaves {
		if i := slices.IndexFunc(taken, func(o leaf) bool { return o.base == x.base }); i >= 0 && x.base != "" {
			x.Obstacle = fmt.Sprintf("it and %.200q are branches of one disk; leave out the one that Get-VMHardDiskDrive does not show", taken[i].Slot)
		}
		if l.AddDrive(l.System, x.Drive, l.open, l.skip) {
			taken = append(taken, x)
		}
	}
	if len(taken) > 0 {
		s.inferFromBootDisk(l, taken[0])
	}
	l.Note("Hyper-V's settings are not read: the VM gets one NIC, a new MAC address and UUID, and no Secure Boot, TPM or nested virtualization; its firmware and OS follow from its partitions")
	l.Note(mustBeOff)
	return nil
}

// inferFromBootDisk derives the VM's name, OS and firmware from its boot disk.
func (s *hyperV) inferFromBootDisk(l *loader, boot leaf) {
	if s.pattern != "" || l.Name == "." {
		l.Name = inFolder{file: boot.base}.stem()
	}
	if boot.windows {
		l.OS = bundle.OSWindows
	}
	if boot.efi {
		l.Firmware = bundle.FirmwareUEFI
		l.Note(vmimport.SCSIToSATA, boot.Slot)
	}
	if boot.efi && !boot.windows {
		l.Note(vmimport.NoUEFIVariables)
	}
}

// leaves returns the images that match s.pattern and are not the parent of another matching image. An image gets
// an obstacle if it has a checkpoint that does not match, since its content is then out of date.
func (s *hyperV) leaves(l *loader) (all []leaf, err error) {
	names, err := s.Names(l.ctx, s.dir)
	if err != nil {
		return nil, err
	}
	exact := slices.Contains(names, s.pattern)
	var others []string // checkpoints that do not match the pattern
	parents := map[string]bool{}
	for _, extension := range hyperVImages {
		for _, name := range withExtension(names, extension) {
			if matches, _ := path.Match(cmp.Or(s.pattern, "*"), name); name != s.pattern && (exact || !matches) {
				if strings.HasPrefix(extension, ".avhd") {
					others = append(others, name)
				}
			} else if len(all) == 4*maxDrives {
				return nil, fmt.Errorf("the folder has more than %d images; name those of one VM", len(all))
			} else if !parents[path.Join(s.dir, name)] {
				all = append(all, s.inspect(l, name, parents))
			}
		}
	}
	if all = slices.DeleteFunc(all, func(x leaf) bool { return parents[x.Path] }); len(all) == 0 {
		return nil, fmt.Errorf("%.200q has no such disk of Hyper-V", s.dir)
	}
	for _, name := range others[:min(len(others), 4*maxDrives)] {
		clear(parents)
		unreadable := s.inspect(l, name, parents).base == ""
		for i, x := range all {
			if parents[x.Path] {
				all[i].Obstacle = fmt.Sprintf("it lacks what was written to its checkpoint %.200q; name that file, or the folder", name)
			} else if unreadable && strings.EqualFold(diskName(name), diskName(x.Name)) {
				all[i].Obstacle = fmt.Sprintf("%.200q seems to be its checkpoint, and cannot be read; shut the VM down, and delete its checkpoints in Hyper-V", name)
			}
		}
	}
	return all, nil
}

// checkpointID matches the suffix that Hyper-V appends to a disk's name for a checkpoint.
var checkpointID = lazyregexp.New(`_[0-9A-Fa-f]{8}-[0-9A-Fa-f-]{27}$`)

// diskName returns the part of a file name that a disk shares with its checkpoints.
func diskName(file string) string {
	return checkpointID.ReplaceAllString(strings.TrimSuffix(file, path.Ext(file)), "")
}

// inspect reads an image's headers, and adds its parents to parents. It ignores errors, which resurface when the
// drive is opened.
func (s *hyperV) inspect(l *loader, name string, parents map[string]bool) leaf {
	x := leaf{Slot: name, Name: name, Path: path.Join(s.dir, name), Format: diskimage.FormatOf(name), Bus: bundle.BusSATA}
	chain, err := l.files.tree(x.Drive, io.Discard).Follow(x.Path, x.Format, "")
	if err != nil {
		return x
	}
	for _, p := range chain[:len(chain)-1] {
		parents[p.Name] = true
	}
	head, _ := chain.Head(32 << 10)
	x.base, x.partitions = chain[0].Name, partitionsOf(head)
	return x
}

// partitions says which kinds of partition a disk's partition table contains.
type partitions struct{ efi, active, windows bool }

func (p partitions) rank() int {
	if p.efi || p.active {
		return 1
	}
	return 0
}

func partitionsOf(head []byte) (p partitions) {
	// The types of an EFI system partition and of a Microsoft reserved one, as a GPT stores them.
	const esp, reserved = "\x28\x73\x2a\xc1\x1f\xf8\xd2\x11\xba\x4b\x00\xa0\xc9\x3e\xc9\x3b", "\x16\xe3\xc9\xe3\x5c\x0b\xb8\x4d\x81\x7d\xf9\x2d\xf0\x02\x15\xae"
	const active, ntfs, gpt = 0x80, 0x07, 0xee
	if len(head) < 512 || string(head[510:512]) != "\x55\xaa" {
		return p
	}
	for entry := range slices.Chunk(head[446:510], 16) {
		if entry[4] == gpt {
			return partitions{efi: bytes.Contains(head, []byte(esp)), active: entry[0] == active, windows: bytes.Contains(head, []byte(reserved))}
		} else if entry[0] == active {
			p.active, p.windows = true, entry[4] == ntfs
		}
	}
	return p
}
