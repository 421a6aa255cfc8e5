package hv

import (
	"bytes"
	"errors"
	"fmt"
	"io"

	"ringo/memory"
	"ringo/snapshot"
	"ringo/storage/block"
)

// MigrationDestination is the destination side of a live migration. As a Content it receives the memory and
// disks that a MigrationSource sends; then State restores the vCPUs and devices, and Activate commits.
// Until then the VM shows as paused, and only Stop and Close can change it. Ranges of memory that do
// not overlap may be written at the same time.
type MigrationDestination struct {
	vm    *VM
	board *board
}

var _ Content = (*MigrationDestination)(nil)

// ReceiveMigration prepares a VM that is off as the destination of a live migration. Its definition must
// match the source's. nested is the source's Traits.Nested.
func (vm *VM) ReceiveMigration(nested ...string) (*MigrationDestination, error) {
	a := &MigrationDestination{vm: vm}
	err := vm.operate("arrive", func() error {
		if err := vm.in("arrive", StateCreated, StateStopped, StateCrashed); err != nil {
			return err
		}
		b, err := vm.build(nested)
		if err != nil {
			return err
		}
		if err := (boardState{b}).prepare(); err != nil {
			return errors.Join(fmt.Errorf("VM %s: arrive: %w", vm.Name(), err), vm.release())
		}
		a.board, vm.moving = b, true
		vm.become(StatePaused, Reason{}, b)
		return nil
	})
	return a, err
}

// Memory implements Content.
func (a *MigrationDestination) Memory(at memory.GPA, p []byte) error {
	return a.board.space.WriteROM(p, at)
}

// MayWait reports whether Memory may block until the node has free frames.
func (a *MigrationDestination) MayWait() bool { return a.board.space.Dynamic() }

// ZeroMemory implements Content.
func (a *MigrationDestination) ZeroMemory(at memory.GPA, n uint64) error {
	return a.board.space.Clear(at, n)
}

// Disk implements Content.
func (a *MigrationDestination) Disk(i int, at uint64, p []byte) error {
	d, err := a.disk(i)
	if err != nil {
		return err
	}
	return block.WriteAt(d, p, at)
}

// ZeroDisk implements Content.
func (a *MigrationDestination) ZeroDisk(i int, at, n uint64) error {
	d, err := a.disk(i)
	if err != nil {
		return err
	}
	return block.Do(d, &block.Request{Op: block.WriteZeroes, Offset: at, Length: n, Unmap: true})
}

// disk finds a disk by an untrusted index from the migration stream.
func (a *MigrationDestination) disk(i int) (block.Disk, error) {
	c := a.board.backends
	if c == nil || i < 0 || i >= len(c.Disks) {
		return nil, fmt.Errorf("%w: this VM has no disk %d", ErrConfig, i)
	}
	return c.Disks[i], nil
}

// State restores the vCPU and device state from MigrationSource.State.
func (a *MigrationDestination) State(p []byte) error {
	return a.vm.operate("arrive", func() error {
		if err := a.checkState(); err != nil {
			return err
		}
		s, err := snapshot.NewReader(bytes.NewReader(p))
		if err == nil {
			err = boardState{a.board}.restoreParts(s)
		}
		if err == nil {
			err = a.restoreRest(s)
		}
		if err != nil {
			return fmt.Errorf("VM %s: arrive: %w", a.vm.Name(), err)
		}
		a.board.attachNVRAM()
		a.board.spawn(modePause)
		return nil
	})
}

// restoreRest reads what follows the devices.
func (a *MigrationDestination) restoreRest(s *snapshot.Reader) error {
	section, next := s.Next()
	if next == nil && section.Schema == unusedTPM {
		if err := a.vm.nvram.restoreUnusedTPM(section); err != nil {
			return err
		}
		_, next = s.Next()
	}
	if !errors.Is(next, io.EOF) {
		return fmt.Errorf("%w: more follows the state: %w", snapshot.ErrCorrupt, next)
	}
	return nil
}

// StateCost returns the host memory that a state of n bytes takes in State: itself, and a copy of a section.
func StateCost(n uint64) uint64 { return n + min(n, snapshot.MaxPayload) }

// NewGeneration changes the guest's generation ID. It is called after State when the VM is reverted
// rather than migrated.
func (a *MigrationDestination) NewGeneration() error {
	return a.vm.operate("arrive", func() error {
		if err := a.checkState(); err != nil {
			return err
		}
		defer a.vm.nvram.changed()
		return a.board.machine.NewGeneration()
	})
}

// Activate commits the migration on the destination. The VM runs if run is set, and else stays
// paused.
func (a *MigrationDestination) Activate(run bool) error {
	return a.vm.operate("arrive", func() error {
		if err := a.checkState(); err != nil {
			return err
		}
		if run {
			if err := a.vm.resume(); err != nil {
				return fmt.Errorf("VM %s: arrive: %w", a.vm.Name(), err)
			}
		}
		a.vm.moving = false
		if a.board.adopted {
			a.board.space.Reclaimer().Hold(false)
		}
		return nil
	})
}

// Cancel aborts the migration and frees what was received. It does nothing if the VM was powered
// off meanwhile.
func (a *MigrationDestination) Cancel() error {
	return a.vm.turnOff("arrive", func() error {
		if a.vm.board != a.board || !a.vm.moving {
			return nil
		}
		err := a.vm.release()
		a.vm.become(StateStopped, Reason{Cause: CauseStop, Detail: "it did not arrive"}, nil)
		return err
	})
}

func (a *MigrationDestination) checkState() error {
	if a.vm.board != a.board {
		return fmt.Errorf("VM %s: arrive: %w: it was turned off meanwhile", a.vm.Name(), ErrState)
	}
	if m := a.board.missing; m != nil && m.lost.Load() {
		return fmt.Errorf("VM %s: arrive: %w: %s", a.vm.Name(), ErrState, CauseSourceLost)
	}
	return nil
}
