package vm

import (
	"cmp"
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/node/log"
	"ringo/storage/block"
)

// beginJob reserves the VM for a job. Its error names the job that is in progress.
func (v *VM) beginJob(j job) error {
	if err := cmp.Or(v.keeper().checkJob(), v.CheckWhole()); err != nil {
		return err
	}
	var busy job
	v.update(func(l *lifecycle) { busy = l.begin(j) })
	return errBusy(v, busy)
}

// endJob releases the VM, and resumes the hot-plug that the job has deferred.
func (v *VM) endJob(j job) {
	v.update(func(l *lifecycle) { l.end(j) })
	if v.Next() != nil || v.Definition().HasChipset() {
		v.hotplug.start()
	}
}

// MarkInDoubt keeps a VM from starting, since it may run on another node. It replaces the job
// of a migration in one step.
func (m *Manager) MarkInDoubt(v *VM) {
	v.update(func(l *lifecycle) {
		l.end(outgoing)
		l.begin(inDoubt)
	})
}

// ClearInDoubt clears the mark of a VM that is known not to run elsewhere, and performs the
// autostart that it missed.
func (m *Manager) ClearInDoubt(v *VM) error {
	v.endJob(inDoubt)
	if m.autostarts(v) {
		return v.policy.autostart(false)
	}
	return nil
}

// Outgoing is a VM whose memory and disks are read while it runs.
type Outgoing struct {
	*hv.MigrationSource
	vm *VM
}

// StartMigration begins to track the writes to memory and to some disks. End or Abort ends the job.
func (v *VM) StartMigration(disks []int) (*Outgoing, error) {
	if err := v.operate(func() error { return v.beginJob(outgoing) }); err != nil {
		return nil, err
	}
	d, err := v.machine().StartMigration(disks)
	if err != nil {
		v.endJob(outgoing)
		return nil, err
	}
	return &Outgoing{d, v}, nil
}

// LockDefinition refuses changes of a local VM's definition until the job ends, since the
// destination would not get them. It returns false if the definition has changed since it was
// described.
func (o *Outgoing) LockDefinition(described *bundle.VM) bool {
	return o.vm.keeper().lockDefinition(described)
}

// Addresses implements migrate.NetworkSource.
func (o *Outgoing) Addresses() []byte { return o.vm.manager.env.Networks.Learned(o.vm.Definition()) }

// Connections implements migrate.NetworkSource.
func (o *Outgoing) Connections() iter.Seq[[]byte] {
	return o.vm.manager.env.Networks.Connections(o.vm.Definition())
}

// Suspend freezes the VM while it holds the VM's operation lock.
func (o *Outgoing) Suspend(ctx context.Context) error {
	return o.vm.operate(func() error { return o.Freeze(ctx) })
}

// Resume ends the tracking, and resumes a frozen VM. The job continues until End.
func (o *Outgoing) Resume() error { return o.vm.operate(o.MigrationSource.Abort) }

// End ends the job.
func (o *Outgoing) End() { o.vm.endJob(outgoing) }

// Abort resumes the VM and its cluster volumes, and ends the job.
func (o *Outgoing) Abort() error { return o.vm.operate(o.abort) }

// ShutDownIfClosing asks the guest to shut down if the node is going down. It is called after Abort, because the node's
// own request does not reach a frozen VM.
func (o *Outgoing) ShutDownIfClosing() error {
	if !o.vm.manager.closing.Load() {
		return nil
	}
	return askToShutDown(o.vm)
}

func (o *Outgoing) abort() error {
	defer o.End()
	o.vm.backends.volumes.thaw()
	return o.MigrationSource.Abort()
}

// Commit powers off a VM that now runs on the node at address. It can never be started here again.
func (o *Outgoing) Commit(address string) error {
	return o.vm.operate(func() (err error) {
		if IsOn(o.vm.machine().State()) {
			err = o.MigrationSource.Commit(address)
		}
		// Closing a shared image flushes it once more. It was flushed at the freeze, and is the destination's now.
		if errors.Is(err, block.ErrFenced) && slices.ContainsFunc(o.vm.Definition().Disks, IsSharedImage) {
			err = nil
		}
		o.vm.memory.releaseIfOff()
		return err
	})
}

// Incoming is a VM whose memory, disks and state are written before it runs.
type Incoming struct {
	*hv.MigrationDestination
	vm       *VM
	run      bool      // see AwaitCluster
	promoted bool      // it was a standby
	bootedAt time.Time // see ContinueUptime; VM.mu guards it
}

// ReceiveMigration admits a stopped VM and makes it ready for its content. nested lists the virtualization features
// that its guest has seen.
func (v *VM) ReceiveMigration(nested []string) (*Incoming, error) {
	return v.arrive(fromRecord, nested)
}

// ReceiveFromPeer prepares the destination of a live migration. Unlike ReceiveMigration it leaves the shared disks to
// the source until the commit.
func (v *VM) ReceiveFromPeer(nested []string) (*Incoming, error) { return v.arrive(fromPeer, nested) }

// origin says where the state of an incoming VM comes from.
type origin int

const (
	fromRecord origin = iota // a snapshot or a checkpoint of the latest definition
	fromPeer                 // a live migration
	fromSaved                // a state of the definition in effect, so later changes stay pending
)

func (v *VM) arrive(from origin, nested []string) (*Incoming, error) {
	in := &Incoming{vm: v}
	err := v.operate(func() error {
		if v.state().deleted {
			return errDeleted(v)
		}
		if err := v.manager.ha.checkName(v); err != nil {
			return err
		}
		if err := v.dropSecondariesIfOff(); err != nil {
			return err
		}
		err := v.beginJob(incoming)
		if err != nil {
			return err
		}
		v.update(func(l *lifecycle) { l.fromPeer = from == fromPeer })
		if from != fromSaved {
			v.applyNext()
		}
		if err = v.memory.reserve(); err == nil {
			in.MigrationDestination, err = v.machine().ReceiveMigration(nested...)
			v.memory.releaseIfOff()
		}
		if err != nil {
			in.End()
		}
		return err
	})
	if err != nil {
		return nil, err
	}
	return in, nil
}

// State restores the state of vCPUs and devices, once the disks' content is stable. LUNs and cluster
// volumes still belong to the source.
func (in *Incoming) State(p []byte) error {
	if err := flush(in.vm.backends.handles(func(d bundle.Disk) bool { return !in.vm.manager.IsShared(d) })); err != nil {
		return err
	}
	if err := in.MigrationDestination.State(p); err != nil {
		return err
	}
	return in.vm.keeper().keepArrivedNVRAM()
}

// ExpectAddresses implements migrate.NetworkSink.
func (in *Incoming) ExpectAddresses(p []byte) error {
	return in.vm.manager.env.Networks.Expect(in.vm.Definition(), p)
}

// ExpectConnections implements migrate.NetworkSink.
func (in *Incoming) ExpectConnections(p []byte) error {
	return in.vm.manager.env.Networks.ExpectConnections(in.vm.Definition(), p)
}

// Activate commits: the VM becomes running or paused, and the job ends. The source cannot take shared disks back, so a
// VM with any is restarted here if it cannot be resumed.
func (in *Incoming) Activate(run bool) error {
	v := in.vm
	return v.operate(func() error {
		if !v.state().fromPeer || !slices.ContainsFunc(v.Definition().Disks, v.manager.IsShared) {
			return in.activate(run)
		}
		in.run = run
		if err := resumeIncoming(in); err != nil {
			v.log.Logf(log.LevelError, "VM %s: %v", v.Name(), err)
			v.policy.startOrRetry("it has migrated here")
		}
		return nil
	})
}

// takeDisks makes this node the writer of the shared disks.
func (in *Incoming) takeDisks() error {
	s := &in.vm.backends
	err := s.volumes.arrived()
	if err == nil {
		err = in.vm.keeper().fenceSource()
	}
	if err != nil {
		return err
	}
	return s.loadPending()
}

func (in *Incoming) activate(run bool) error {
	v := in.vm
	if err := v.manager.env.Networks.SetLinksUp(v.Name()); err != nil {
		return err
	}
	if err := in.MigrationDestination.Activate(run); err != nil {
		return err
	}
	v.fire(started)
	v.update(func(l *lifecycle) { l.bootedAt = in.bootedAt })
	v.agent.start()
	if in.promoted {
		v.nvram.StartFlush() // the primary may not have stored the NVRAM of its last checkpoint
		go v.manager.env.Networks.Reannounce(v.manager.env.Life, v.Name(), func() bool { return time.Now().Before(v.instances.leaseEnd()) })
	}
	in.End()
	return nil
}

// Cancel frees what the VM has received. It cannot be started before End.
func (in *Incoming) Cancel() error { return in.vm.operate(in.cancel) }

func (in *Incoming) cancel() error {
	defer in.vm.memory.releaseIfOff()
	return in.MigrationDestination.Cancel()
}

// End ends the job.
func (in *Incoming) End() { in.vm.endJob(incoming) }

// IsIncoming reports whether the VM is the destination of a live migration, or of a revert with memory.
func (v *VM) IsIncoming() bool { return v.state().job == incoming }

// SetReverting marks the VM for the time of a revert.
func (v *VM) SetReverting(on bool) {
	v.update(func(l *lifecycle) { l.reverting = on })
	v.notify()
}

// IsReverting reports whether the VM is being reverted to a snapshot.
func (v *VM) IsReverting() bool { return v.state().reverting }

// Busy returns an error that names the job in progress; nil if there is none.
func (v *VM) Busy() error { return errBusy(v, v.state().job) }
