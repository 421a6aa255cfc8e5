package hv

import (
	"errors"
	"fmt"
	"io"

	"ringo/snapshot"
)

// boardState saves a paused board to a snapshot stream, or restores a new board from one.
type boardState struct{ *board }

// write saves the paused board as a snapshot stream.
func (b boardState) write(w io.Writer, o SaveOptions) error {
	s, err := snapshot.NewWriter(w)
	if err == nil {
		err = b.save(s, o)
	}
	if err == nil {
		err = s.Close()
	}
	if err != nil {
		return fmt.Errorf("VM %s: save: %w", b.vm.cfg.Name, err)
	}
	return nil
}

// save writes the machine's header, the vCPUs, the devices, and memory. The header and the vCPUs
// come first because restored devices read the clock and the TSC.
func (b boardState) save(w *snapshot.Writer, o SaveOptions) error {
	for _, part := range b.parties() {
		if err := w.Save(part.name, part.s); err != nil {
			return err
		}
	}
	if !o.Memory {
		return nil
	}
	if err := (ramState{b.space}).save(w); err != nil {
		return err
	}
	return ramDisksOf(b.cards).save(w)
}

// restore reads a stream into a new board.
func (b boardState) restore(r io.Reader) error {
	s, err := snapshot.NewReader(r)
	if err == nil {
		err = b.prepare()
	}
	if err == nil {
		err = b.restoreParties(s)
	}
	if err != nil {
		return err
	}
	return b.restoreContent(s)
}

// prepare starts the devices and resets the vCPUs of a new board, before state is restored into
// it.
func (b boardState) prepare() error {
	if err := b.all.start(); err != nil {
		return err
	}
	for _, c := range b.cpus {
		if err := c.reset(); err != nil {
			return err
		}
	}
	return nil
}

// restoreParties restores the header, the vCPUs and the devices.
func (b boardState) restoreParties(s *snapshot.Reader) error {
	for _, part := range b.parties() {
		sec, err := s.Next()
		switch {
		case errors.Is(err, io.EOF):
			return fmt.Errorf("%w: it ends before the state of %s", snapshot.ErrCorrupt, part.name)
		case err != nil:
			return err
		case sec.Instance != part.name:
			return fmt.Errorf("%w: the state of %s was expected, found %q: is it a snapshot of a VM with another definition?",
				snapshot.ErrCorrupt, part.name, sec.Instance)
		}
		if err := sec.Restore(part.s); err != nil {
			return err
		}
	}
	b.restored = true
	return nil
}

// restoreContent reads memory and disks to the end of the stream.
func (b boardState) restoreContent(r *snapshot.Reader) error {
	disks := ramDisksOf(b.cards)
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
			err = ramState{b.space}.restore(s)
		}
		if err != nil {
			return err
		}
	}
}

// party is one part of a snapshot, in the order in which save writes them.
type party struct {
	name string
	s    snapshot.Snapshotter
}

func (b boardState) parties() []party {
	all := []party{{b.vm.cfg.Machine, (*machineState)(b.board)}}
	for _, c := range b.cpus {
		all = append(all, party{c.name(), (*cpuState)(c)})
	}
	for _, d := range b.all {
		all = append(all, party{d.Name(), d})
	}
	return all
}
