package hv

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"ringo/api/errcode"
	"ringo/memory"
)

// ErrMoving means that the VM is the source or the destination of a live migration, or is being
// copied the same way.
var ErrMoving = errcode.Conflict.New("the VM is being migrated or snapshotted", "wait for the end of that task, or cancel it")

// Content receives the memory and disks of a migrating VM, in chunks of at most 2 MiB. A range may
// be sent again by a later Copy; the last one counts. Memory that is never sent is zero.
type Content interface {
	Memory(at memory.GPA, p []byte) error
	ZeroMemory(at memory.GPA, n uint64) error
	// Disk is the VM's disk number i, in the order of its definition.
	Disk(i int, at uint64, p []byte) error
	ZeroDisk(i int, at, n uint64) error
}

// MigrationSource is the source side of a live migration, or of a snapshot of a running VM. Its owner calls Copy until
// little is dirty, then Freeze, Copy and State, and finally Commit or Abort.
//
// Copy does not take the operation lock, so the VM may be stopped or paused at any time. Copy or a later call then
// fails with ErrState or memory.ErrClosed.
type MigrationSource struct {
	preCopy preCopy
}

// StartMigration starts dirty logging for a live migration of a powered-on VM. disks are the indices of the disks to
// copy; the others are on shared storage. If there are any to copy, the VM is paused briefly.
//
// A VM with PCI devices of the host gets no dirty log. It can be frozen for a snapshot of its disks, but Copy and State
// fail.
func (vm *VM) StartMigration(disks []int) (*MigrationSource, error) {
	s := &MigrationSource{preCopy: preCopy{vm: vm}}
	err := vm.operate("move", func() error { return s.start(disks) })
	if err != nil {
		return nil, fmt.Errorf("VM %s: migrate: %w", vm.Name(), err)
	}
	return s, nil
}

// start attaches s to the VM's board. The caller holds the operation lock.
func (s *MigrationSource) start(disks []int) error {
	p := &s.preCopy
	vm := p.vm
	if err := vm.in("move", StateRunning, StatePaused); err != nil {
		return err
	}
	if vm.moving {
		return ErrMoving
	}
	p.board = vm.board
	if p.board.movable("") != nil {
		p.ended.Store(true)
		return nil
	}
	if last := p.board.migration.Load(); last != nil {
		last.sweep.stop() // the new log's sweep will cover the remaining pages
	}
	log, err := p.board.space.NewDirtyLog("move")
	if err == nil {
		err = log.Start()
	}
	if errors.Is(err, memory.ErrStarted) {
		return ErrMoving
	}
	if err != nil {
		return err
	}
	p.dirty = log
	if err := p.trackDisks(disks); err != nil {
		return errors.Join(err, log.Stop())
	}
	p.board.migration.Store(p)
	return nil
}

// Copy runs one pre-copy round: all memory and disks the first time, then what was dirtied since
// the last call. It returns the number of bytes read.
func (s *MigrationSource) Copy(to Content) (uint64, error) {
	return s.CopyContext(context.Background(), to)
}

// CopyContext runs one round like Copy, and can be cancelled, even while it waits for swap. After an error only Abort
// may be called.
func (s *MigrationSource) CopyContext(ctx context.Context, to Content) (uint64, error) {
	return s.preCopy.copyRound(ctx, to)
}

// Size returns an upper bound for the bytes of the first Copy: populated memory and the copied disks.
func (s *MigrationSource) Size() uint64 { return s.preCopy.size() }

// HotplugEnd returns the end address of the hot-added memory; 0 if there is none.
func (s *MigrationSource) HotplugEnd() uint64 { return uint64(s.preCopy.board.layout.Hotplug.End()) }

// Throttle limits the VM to percent of its CPU time (auto-converge), so that the guest dirties
// memory more slowly than the link carries it. It pauses the VM briefly. Abort restores the cap.
func (s *MigrationSource) Throttle(percent uint32) error { return s.preCopy.throttle(percent) }

// Freeze pauses the VM for the stop-and-copy phase. Afterwards only Commit, Abort and Stop can
// change its state, and Copy fails with ErrSwapStalled instead of waiting long.
//
// For a fault-tolerant VM it also waits until the secondaries have this state, since a snapshot is output too.
func (s *MigrationSource) Freeze(ctx context.Context) error {
	if err := s.preCopy.freeze(ctx); err != nil {
		return err
	}
	return s.preCopy.board.output.Commit(ctx)
}

// Ran reports whether the frozen VM was running before, and so must run on the destination.
func (s *MigrationSource) Ran() bool { return s.preCopy.frozen == frozenWhileRunning }

// State returns the frozen VM's state without its memory, as a snapshot stream.
func (s *MigrationSource) State() ([]byte, error) {
	p := &s.preCopy
	var stream bytes.Buffer
	err := p.vm.operate("move", func() error {
		if err := p.checkState(StatePaused); err != nil {
			return err
		}
		p.board.releaseKeys()
		return boardState{p.board}.write(&stream, SaveOptions{unusedTPM: true})
	})
	return stream.Bytes(), err
}

// Commit powers the source VM off after the destination has taken over.
func (s *MigrationSource) Commit(destination string) error {
	p := &s.preCopy
	return p.vm.turnOff("move", func() error {
		if err := p.checkState(StatePaused); err != nil {
			return err
		}
		err := p.vm.release()
		p.vm.become(StateStopped, Reason{Cause: CauseMoved, Detail: destination}, nil)
		return err
	})
}

// Abort ends the migration, and resumes the VM if Freeze paused it. It does nothing if the VM was
// powered off meanwhile. A VM whose lease has expired stays paused, with CauseDeadline. The write
// protection of its memory is removed afterwards, in the background.
func (s *MigrationSource) Abort() error { return s.preCopy.abort() }
