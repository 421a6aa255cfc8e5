package vmimport

import (
	"errors"
	"fmt"
	"slices"
	"unicode/utf8"

	"ringo/api/advice"
	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/v1"
	"ringo/storage/diskimage"
)

// Findings collects what the user must be told about a source VM.
type Findings struct {
	Notes     []string
	Obstacles []string // what prevents the import
	Slots     []string // the slots of all its drives
	// Advised has the notes and obstacles that end with a remedy.
	Advised []v1.AdvisedText
}

// maxFindings limits the number of notes, and of obstacles, that a hostile source can cause.
const maxFindings = 200

func appendFinding(all []string, format string, args []any) []string {
	switch {
	case len(all) < maxFindings:
		return append(all, fmt.Sprintf(format, args...))
	case len(all) == maxFindings:
		return append(all, "there are more, which are not listed")
	}
	return all
}

// Note adds to what the user is told.
func (f *Findings) Note(format string, args ...any) { f.Notes = appendFinding(f.Notes, format, args) }

// Refuse adds an obstacle.
func (f *Findings) Refuse(format string, args ...any) {
	f.Obstacles = appendFinding(f.Obstacles, format, args)
}

// Advise returns the text of a note or an obstacle that suggests a remedy, and records the text's parts in Advised.
func (f *Findings) Advise(fact string, r errcode.Remedy) string {
	composed := advice.Compose(fact, r)
	if len(f.Advised) < maxFindings && !slices.Contains(f.Advised, composed) {
		f.Advised = append(f.Advised, composed)
	}
	return composed.Text
}

// Drive is a disk of the source VM, or a CD drive with an image.
type Drive struct {
	Slot     string // where it is attached, such as scsi0:1
	Name     string // its file name, as the source writes it
	Path     string // the file's path within the source
	Format   diskimage.Format
	CD       bool
	Bus      bundle.DiskBus // with modern devices
	Capacity uint64         // 0 if not known
	Parents  []string       // paths of its parent images, nearest first; nil if only the files record them
	Obstacle string         // why it cannot be copied
}

// Opener opens the content of a drive.
type Opener func(Drive) (Disk, error)

// AddDrive adds a drive to s, and reports whether it did. A drive that is left out gets a note, or an obstacle if
// it is a disk that cannot be copied. skip lists the slots that the user wants left out.
func (f *Findings) AddDrive(s *System, d Drive, open Opener, skip []string) bool {
	f.Slots = append(f.Slots, d.Slot)
	if slices.Contains(skip, d.Slot) {
		f.Note("%s, %.200q, is left out, as requested", d.Slot, d.Name)
		return false
	}
	var disk Disk
	if d.Obstacle == "" {
		var err error
		if disk, err = open(d); err != nil {
			d.Obstacle = advice.Text(err)
		}
	}
	disk.Name, disk.Slot, disk.Bus = d.Name, d.Slot, d.Bus
	switch {
	case d.Obstacle != "" && d.CD:
		f.Note("the CD %s, %.200q, is left out: %s", d.Slot, d.Name, d.Obstacle)
	case d.Obstacle != "":
		fact := fmt.Sprintf("the disk %s, %.200q: %s", d.Slot, d.Name, d.Obstacle)
		f.Refuse("%s", f.Advise(fact, remedy.SkipSourceDisk.For(d.Slot)))
	case d.CD:
		s.CDROMs = append(s.CDROMs, disk)
	default:
		s.Disks = append(s.Disks, disk)
	}
	return d.Obstacle == ""
}

// UnicodeOnly converts UTF-8 or UTF-16 text to UTF-8, and rejects other encodings. Nodes use it instead of package
// charset, whose tables would not fit in their image.
func UnicodeOnly(text []byte) ([]byte, error) {
	if text = bundle.ToUTF8(text); !utf8.Valid(text) {
		return nil, errcode.WithRemedy(errors.New("it is in neither UTF-8 nor UTF-16"), remedy.ImportFromPC)
	}
	return text, nil
}
