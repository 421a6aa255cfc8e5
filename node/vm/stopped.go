package vm

import (
	"context"
	"errors"
	"fmt"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/memory"
	"ringo/storage/block"
	"ringo/storage/relocate"
)

// A stopped VM migrates like a running one that has no memory. Its state is its NVRAM. Only the disks that are neither
// volumes nor LUNs are copied here.

// stoppedJob keeps a VM from starting while it migrates.
type stoppedJob struct {
	vm    *VM
	job   job
	disks map[int]*block.Handle
}

// beginStopped begins a job, and opens some disks.
func (v *VM) beginStopped(j job, disks []int) (*stoppedJob, error) {
	s := &stoppedJob{vm: v, job: j, disks: map[int]*block.Handle{}}
	return s, v.operate(func() error {
		switch state := v.machine().State(); {
		case v.state().deleted:
			return errDeleted(v)
		case IsOn(state) || state == hv.StateCrashed:
			return fmt.Errorf("VM %s: %w: it was started just now; try again", v.Name(), hv.ErrState)
		}
		if err := v.beginJob(j); err != nil {
			return err
		}
		d := v.Definition()
		for _, i := range disks {
			err := fmt.Errorf("%w: %d", ErrNoDisk, i)
			if i >= 0 && i < len(d.Disks) && d.Disks[i].Volume == "" && !d.Disks[i].NeedsPowerOff() {
				s.disks[i], err = v.backends.openDisk(v.manager.env.Config.Bundle(), d, &d.Disks[i], false)
			}
			if err != nil {
				delete(s.disks, i)
				return errors.Join(fmt.Errorf("VM %s: disk %d: %w", d.Name, i, err), s.end())
			}
		}
		return nil
	})
}

func (s *stoppedJob) closeDisks() (err error) {
	for _, d := range s.disks {
		err = errors.Join(err, d.Close())
	}
	clear(s.disks)
	return err
}

func (s *stoppedJob) end() error {
	defer s.vm.notify()
	defer s.vm.endJob(s.job)
	return s.closeDisks()
}

// StoppedOutgoing is a stopped VM as a migrate.Outgoing.
type StoppedOutgoing struct {
	*stoppedJob
	migrate.NoNetwork
}

// StartStoppedMigration reserves a stopped VM for its migration, and opens the given disks.
func (v *VM) StartStoppedMigration(disks []int) (StoppedOutgoing, error) {
	s, err := v.beginStopped(outgoing, disks)
	return StoppedOutgoing{stoppedJob: s}, err
}

// LockDefinition refuses changes of the VM's definition until the job ends; see Outgoing.LockDefinition.
func (o StoppedOutgoing) LockDefinition(described *bundle.VM) bool {
	return o.vm.keeper().lockDefinition(described)
}

// Size implements migrate.Outgoing.
func (o StoppedOutgoing) Size() uint64 { return 0 }

// CopyContext sends the disks.
func (o StoppedOutgoing) CopyContext(ctx context.Context, to hv.Content) (uint64, error) {
	for i, d := range o.disks {
		if err := relocate.Send(ctx, d, 0, d.Info().Size, diskSink{to, i}); err != nil {
			return 0, err
		}
	}
	return 0, nil
}

type diskSink struct {
	to   hv.Content
	disk int
}

func (s diskSink) Write(at uint64, p []byte) error { return s.to.Disk(s.disk, at, p) }
func (s diskSink) Zero(at, n uint64) error         { return s.to.ZeroDisk(s.disk, at, n) }

// Throttle implements migrate.Outgoing.
func (o StoppedOutgoing) Throttle(uint32) error { return nil }

// StartPostCopy implements migrate.Outgoing.
func (o StoppedOutgoing) StartPostCopy() *hv.Remainder { return nil }

// Freeze implements migrate.Outgoing.
func (o StoppedOutgoing) Freeze(context.Context) error { return nil }

// Ran implements migrate.Outgoing.
func (o StoppedOutgoing) Ran() bool { return false }

// State returns the NVRAM.
func (o StoppedOutgoing) State() ([]byte, error) { return o.vm.nvram.Get() }

// Abort ends the job.
func (o StoppedOutgoing) Abort() error { return o.end() }

// ShutDownIfClosing has nothing to do.
func (o StoppedOutgoing) ShutDownIfClosing() error { return nil }

// Commit closes the disks of a VM that is on another node now. It can never be started here again.
func (o StoppedOutgoing) Commit(string) error { return o.closeDisks() }

// StoppedIncoming is a stopped VM as a migrate.Incoming.
type StoppedIncoming struct {
	*stoppedJob
	migrate.NoNetwork
}

// ReceiveStopped reserves a VM that arrives stopped and stays off, and opens the given disks.
func (v *VM) ReceiveStopped(disks []int) (StoppedIncoming, error) {
	s, err := v.beginStopped(incoming, disks)
	return StoppedIncoming{stoppedJob: s}, err
}

var errNoMemory = fmt.Errorf("%w: a stopped VM has no memory", hv.ErrState)

// Memory implements hv.Content.
func (in StoppedIncoming) Memory(memory.GPA, []byte) error { return errNoMemory }

// ZeroMemory implements hv.Content.
func (in StoppedIncoming) ZeroMemory(memory.GPA, uint64) error { return errNoMemory }

// StartPostCopy implements migrate.Incoming.
func (in StoppedIncoming) StartPostCopy([]memory.Range) (*hv.Missing, error) { return nil, errNoMemory }

// MayWait implements migrate.Incoming.
func (in StoppedIncoming) MayWait() bool { return false }

// Disk implements hv.Content.
func (in StoppedIncoming) Disk(i int, at uint64, p []byte) error {
	if in.disks[i] == nil {
		return fmt.Errorf("%w: %d", ErrNoDisk, i)
	}
	return (&relocate.Updater{Disk: in.disks[i]}).Write(at, p)
}

// ZeroDisk implements hv.Content.
func (in StoppedIncoming) ZeroDisk(i int, at, n uint64) error {
	if in.disks[i] == nil {
		return fmt.Errorf("%w: %d", ErrNoDisk, i)
	}
	return (&relocate.Updater{Disk: in.disks[i]}).Zero(at, n)
}

// State stores the NVRAM.
func (in StoppedIncoming) State(nvram []byte) error {
	if err := errors.Join(in.closeDisks(), CheckNVRAM(nvram)); err != nil {
		return err
	}
	if err := in.vm.nvram.Set(append([]byte(nil), nvram...)); err != nil {
		return err
	}
	return in.vm.checkTPMIsDurable()
}

// Activate ends the job.
func (in StoppedIncoming) Activate(bool) error { return in.end() }

// Cancel closes the disks. The VM can never be started.
func (in StoppedIncoming) Cancel() error { return in.closeDisks() }
