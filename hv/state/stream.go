package state

import (
	"errors"
	"fmt"
	"io"

	"ringo/machine"
	"ringo/memory"
	"ringo/snapshot"
)

// Part is one section of a snapshot before the memory: the header, a vCPU or a device.
type Part struct {
	Name  string
	State snapshot.Snapshotter
}

// SaveParts writes a section for each part.
func SaveParts(w *snapshot.Writer, parts []Part) error {
	for _, part := range parts {
		if err := w.Save(part.Name, part.State); err != nil {
			return err
		}
	}
	return nil
}

// RestoreParts reads the sections that SaveParts wrote for the same parts.
func RestoreParts(s *snapshot.Reader, parts []Part) error {
	for _, part := range parts {
		sec, err := s.Next()
		switch {
		case errors.Is(err, io.EOF):
			return fmt.Errorf("%w: it ends before the state of %s", snapshot.ErrCorrupt, part.Name)
		case err != nil:
			return err
		case sec.Instance != part.Name:
			return fmt.Errorf("%w: the state of %s was expected, found %q: is it a snapshot of a VM with another definition?",
				snapshot.ErrCorrupt, part.Name, sec.Instance)
		}
		if err := sec.Restore(part.State); err != nil {
			return err
		}
	}
	return nil
}

// SaveContent writes guest RAM and the RAM disks among devices, which may be nil.
func SaveContent(w *snapshot.Writer, space *memory.Space, backends *machine.Backends) error {
	if err := (ramState{space}).save(w); err != nil {
		return err
	}
	return ramDisksOf(backends).save(w)
}

// RestoreContent reads guest RAM and RAM disks to the end of the stream.
func RestoreContent(r *snapshot.Reader, space *memory.Space, backends *machine.Backends) error {
	disks := ramDisksOf(backends)
	for {
		s, err := r.Next()
		if errors.Is(err, io.EOF) {
			return disks.end()
		}
		if err != nil {
			return err
		}
		if s.Schema == schemaDisk {
			err = disks.take(s)
		} else {
			err = ramState{space}.restore(s)
		}
		if err != nil {
			return err
		}
	}
}
