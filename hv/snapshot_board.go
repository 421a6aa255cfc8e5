package hv

import (
	"fmt"
	"io"

	"ringo/hv/state"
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
	if err == nil && o.unusedTPM {
		err = b.vm.saveUnusedTPM(s)
	}
	if err == nil {
		err = s.Close()
	}
	if err != nil {
		return fmt.Errorf("VM %s: save: %w", b.vm.Name(), err)
	}
	return nil
}

// save writes the machine's header, the vCPUs, the devices, and memory. The header and the vCPUs
// come first because restored devices read the clock and the TSC.
func (b boardState) save(w *snapshot.Writer, o SaveOptions) error {
	if err := state.SaveParts(w, b.parts()); err != nil || !o.Memory {
		return err
	}
	return state.SaveContent(w, b.space, b.backends)
}

// restore reads a stream into a new board.
func (b boardState) restore(r io.Reader) error {
	s, err := snapshot.NewReader(r)
	if err == nil {
		err = b.prepare()
	}
	if err == nil {
		err = b.restoreParts(s)
	}
	if err != nil {
		return err
	}
	return state.RestoreContent(s, b.space, b.backends)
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

// restoreParts restores the header, the vCPUs and the devices.
func (b boardState) restoreParts(s *snapshot.Reader) error {
	if err := state.RestoreParts(s, b.parts()); err != nil {
		return err
	}
	b.restored = true
	return nil
}

// parts lists the header, the vCPUs and the devices in the order of the stream.
func (b boardState) parts() []state.Part {
	all := []state.Part{{Name: b.vm.cfg.Machine, State: (*machineState)(b.board)}}
	if d := b.machine.Mem(); d != nil { // what follows may refer to hot-added memory
		all = append(all, state.Part{Name: "hot-added memory", State: d.Blocks()})
	}
	for _, c := range b.cpus {
		s := cpuState(c)
		all = append(all, state.Part{Name: s.Name(), State: s})
		if n := c.regs.Nester; n != nil {
			all = append(all, state.Part{Name: s.Name(), State: state.Nested{Vendor: b.policy.Nested()[0], VCPU: n}})
		}
	}
	for _, d := range b.all {
		all = append(all, state.Part{Name: d.Name(), State: d})
	}
	return all
}

// cpuState is the snapshot.Snapshotter of a vCPU.
func cpuState(c *cpu) *state.CPU { return state.NewCPU(&c.regs, c.msrs, (*machineState)(c.board)) }
