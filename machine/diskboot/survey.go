package diskboot

import (
	"bytes"
	"errors"
	"fmt"
	"strings"

	"ringo/boot/image"
	"ringo/storage/block"
	"ringo/storage/ext4"
	"ringo/storage/lvm"
	"ringo/storage/part"
)

// volume is a file system as boot configurations see it.
type volume struct {
	*ext4.FS
	name  string // as GRUB has it
	where string // as people have it
	err   error  // the first but for files that are not there
}

func (v *volume) Name() string { return v.name }

func (v *volume) Open(path string) (image.File, error) {
	f, err := v.FS.Open(path)
	if err != nil {
		v.note(err)
		return nil, err
	}
	return f, nil
}

func (v *volume) List(path string) ([]string, error) {
	names, err := v.FS.List(path)
	v.note(err)
	return names, err
}

func (v *volume) note(err error) {
	if v.err == nil && !errors.Is(err, ext4.ErrAbsent) {
		v.err = err
	}
}

// How much of a disk is looked at.
const (
	maxParts   = 128 // partitions, as many as most tables have room for, and volumes of LVM
	maxVolumes = 32  // file systems
)

// surveyor examines a disk, part by part.
type surveyor struct {
	budget  ext4.Budget
	volumes []*volume
	found   []string
	looked  int // at parts of the disk
}

// survey finds the file systems of a disk, and says what is on each part of it.
func survey(d block.Disk) (volumes []*volume, found []string, err error) {
	s := new(surveyor)
	err = s.disk(d)
	if more := s.looked - maxParts; more > 0 {
		s.found = append(s.found, fmt.Sprintf("%d more parts were not looked at", more))
	}
	return s.volumes, s.found, err
}

func (s *surveyor) disk(d block.Disk) error {
	t, err := part.Read(d)
	if errors.Is(err, part.ErrNone) {
		return s.look(d, "hd0", "the whole disk")
	}
	if err != nil {
		return err
	}
	for _, p := range t.Partitions {
		name := fmt.Sprintf("hd0,gpt%d", p.Number)
		if t.MBR {
			name = fmt.Sprintf("hd0,msdos%d", p.Number)
		}
		on, err := p.Open(d)
		if err == nil {
			err = s.look(on, name, fmt.Sprintf("partition %d", p.Number))
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// extendedPartition gives the number of an MBR's extended partition, which part.Read
// leaves out, or 0.
func extendedPartition(d block.Disk) int {
	const entries, signature = 446, 510
	b := make([]byte, d.Info().Sector)
	if block.ReadAt(d, b, 0) != nil || string(b[signature:signature+2]) != "\x55\xaa" {
		return 0
	}
	for i := range 4 {
		e := b[entries+16*i:]
		if status, kind := e[0], e[4]; status&0x7f == 0 && (kind == 0x05 || kind == 0x0f || kind == 0x85) {
			return i + 1
		}
	}
	return 0
}

// look notes what is on a partition, or on the whole disk.
func (s *surveyor) look(d block.Disk, name, where string) error {
	is, err := s.fileSystem(d, name, where)
	if is || err != nil {
		return err
	}
	g, err := lvm.Open(d)
	switch {
	case errors.Is(err, lvm.ErrNone):
		return s.other(d, where)
	case errors.Is(err, lvm.ErrDamaged):
		s.found = append(s.found, where+": "+err.Error())
		return nil
	case err != nil:
		return fmt.Errorf("%s: %w", where, err)
	}
	if len(g.Volumes) == 0 {
		s.found = append(s.found, where+" has a group of LVM without volumes")
	}
	double := func(s string) string { return strings.ReplaceAll(s, "-", "--") } // as GRUB does
	for _, v := range g.Volumes {
		on := fmt.Sprintf("volume %s/%s on %s", g.Name, v.Name, where)
		if v.Disk == nil {
			s.looked++
			if s.looked <= maxParts {
				s.found = append(s.found, on+": "+v.Why)
			}
			continue
		}
		is, err := s.fileSystem(v.Disk, "lvm/"+double(g.Name)+"-"+double(v.Name), on)
		if err == nil && !is {
			err = s.other(v.Disk, on) // not volumes in a volume, which may be the same ones again
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// fileSystem notes a file system, and says whether there is one, or nothing more to find.
func (s *surveyor) fileSystem(d block.Disk, name, where string) (bool, error) {
	s.looked++
	if s.looked > maxParts {
		return true, nil
	}
	f, err := ext4.Open(d, &s.budget)
	switch {
	case errors.Is(err, ext4.ErrNone):
		return false, nil
	case errors.Is(err, ext4.ErrDamaged) || errors.Is(err, ext4.ErrUnsupported) || errors.Is(err, ext4.ErrLimit):
		s.found = append(s.found, where+": "+err.Error())
	case err != nil:
		return false, fmt.Errorf("%s: %w", where, err)
	case len(s.volumes) < maxVolumes:
		s.volumes = append(s.volumes, &volume{FS: f, name: name, where: where})
		s.found = append(s.found, where+" has ext4")
	}
	return true, nil
}

// other notes what is not read.
func (s *surveyor) other(d block.Disk, where string) error {
	what, err := describe(d)
	if err != nil {
		return fmt.Errorf("%s: %w", where, err)
	}
	s.found = append(s.found, where+" has "+what)
	return nil
}

// signs are what lies at a place of a disk that has something else than ext4.
var signs = []struct {
	at    int
	magic string
	what  string
}{
	{0, "QFI\xfb", "a qcow2 image as its content; say format: qcow2"},
	{0, "XFSB", "XFS, which is not read"},
	{0x10040, "_BHRfS_M", "btrfs, which is not read"},
	{512, "LABELONE", "volumes of LVM in a volume, which are not read"},
	{0, "LUKS\xba\xbe", "LUKS, which is encrypted"},
	{3, "NTFS    ", "NTFS, as Windows has it"},
	{0x8001, "CD001", "the image of a CD"},
	{0xff6, "SWAPSPACE2", "swap space"},
	{82, "FAT32", "FAT"},
	{54, "FAT", "FAT"},
	{0, "hsqs", "squashfs"},
}

// describe returns what a disk or partition without ext4 has.
func describe(d block.Disk) (string, error) {
	b := make([]byte, min(0x11000, d.Info().Size))
	if err := block.ReadAt(d, b, 0); err != nil {
		return "", err
	}
	for _, s := range signs {
		if s.at < len(b) && bytes.HasPrefix(b[s.at:], []byte(s.magic)) {
			return s.what, nil
		}
	}
	if len(bytes.Trim(b, "\x00")) == 0 {
		return "nothing", nil
	}
	return "something unknown", nil
}
