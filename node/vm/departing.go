package vm

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/hv"
	"ringo/hv/cpuid"
	"ringo/internal/vmid"
	"ringo/storage/block"
)

// Description is what the next start of the node needs to build a VM again.
type Description struct {
	Name string
	ID   vmid.ID // empty if it has none
	Key  string
	// Definition is the one in effect, in YAML.
	Definition []byte
	CPU        *cpuid.Baseline
	Nested     []string
	BootedAt   time.Time
	// Runs is false for a VM that a user has paused.
	Runs bool
	// ShutsDown says that its power button was pressed.
	ShutsDown bool
	// Epoch is 0 unless it is an HA VM.
	Epoch uint64
	// Clustered says that it is an HA VM, or has a disk in a cluster pool.
	Clustered bool
	// Disks and Media are in the order of the definition. An empty drive has the zero value.
	Disks, Media []block.Info
}

// Departing is a VM that is handed to the next start of the node.
type Departing struct {
	*hv.Handover
	vm          *VM
	description Description
}

// Depart fetches the evicted pages of a VM that is on. It may be called for several VMs at once.
func (s *Standstill) Depart(ctx context.Context, v *VM) (*Departing, error) {
	l := v.state()
	onlyRead := s.afterFault && l.job == copying && !l.reverting // the task that copies its disks ends with this start
	if err := v.CheckSettled(); err != nil && l.job != reopening && !onlyRead {
		return nil, err
	}
	if v.button.reboot != nil { // nothing would start it again
		return nil, fmt.Errorf("VM %s: it shuts down for a reboot", v.Name())
	}
	if len(l.primaries) > 0 {
		return nil, fmt.Errorf("VM %s: it has a secondary, which may take over", v.Name())
	}
	text, err := s.definitionOf(v)
	if err != nil {
		return nil, fmt.Errorf("VM %s: %w", v.Name(), err)
	}
	d := &Departing{vm: v, description: Description{
		Name: v.Name(), ID: v.idWithoutCluster(), Key: v.Key(), Definition: text, CPU: v.CPU(), Nested: v.machine().Nested(),
		BootedAt:  time.Now().Add(-v.Status().Uptime),
		Clustered: v.IsHA() || slices.ContainsFunc(v.Definition().Disks, v.manager.InClusterPool),
	}}
	if l.kept != nil { // the node may not know its cluster yet
		d.description.Clustered = l.kept.description.Clustered
	}
	if v.IsHA() {
		if d.description.Epoch = v.epoch(); d.description.Epoch == 0 {
			return nil, fmt.Errorf("VM %s: the cluster does not have it on this node", v.Name())
		}
	}
	if d.Handover, err = v.machine().StartHandover(ctx); err != nil {
		return nil, err
	}
	return d, nil
}

// CheckNextStartCanBoot fails for an HA VM. Once that is off, its node has released it.
func (v *VM) CheckNextStartCanBoot() error {
	if v.IsHA() {
		return errcode.Invalid.Errorf("%s is an HA VM; migrate it, or shut it down yourself", v.Name())
	}
	return nil
}

// idWithoutCluster is ID for a node whose part in the cluster may have ended in a panic.
func (v *VM) idWithoutCluster() vmid.ID {
	if v.IsHA() {
		return v.knownID()
	}
	return v.ID()
}

// definitionOf returns the definition in effect.
func (s *Standstill) definitionOf(v *VM) ([]byte, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.locked {
		return nil, errors.New("the settings are locked")
	}
	text, err := v.textInEffect(s.tx)
	if err != nil || !s.afterFault {
		return text, err
	}
	// An edit that was stored, and has not reached the VM, would give the guest other disks.
	if _, parsed, err := s.tx.ParseVM(v.Name(), text); err != nil || !parsed.Same(v.Definition()) {
		return nil, errors.Join(errors.New("its definition was being changed"), err)
	}
	return text, nil
}

// epoch returns the epoch to which the memory of an HA VM belongs; 0 if that is not known.
func (v *VM) epoch() uint64 {
	if ha := v.ha.Load(); !ha.adopted() {
		return ha.from
	}
	if c := v.manager.ha.member(); c != nil {
		return c.EpochOf(v.Key())
	}
	return 0
}

// VM returns the VM.
func (d *Departing) VM() *VM { return d.vm }

// Describe is called once the VM is frozen.
func (d *Departing) Describe() *Description {
	v, x := d.vm, d.description
	kept := v.state().kept
	x.ShutsDown = v.state().phase == shuttingDown
	x.Runs = d.Ran() || v.leaseExpired() || kept.isHeldBack() && kept.description.Runs
	for _, disk := range v.backends.handles(func(bundle.Disk) bool { return true }) {
		x.Disks = append(x.Disks, disk.Info())
	}
	x.Media = make([]block.Info, len(v.Definition().CDROMs))
	for i := range x.Media {
		if info := v.drives.all[i].info.Load(); info != nil {
			x.Media[i] = *info
		}
	}
	return &x
}

// FlushDisks makes the completed writes stable. The guest trusts them although it has not flushed them, since it has seen no
// power cut.
func (v *VM) FlushDisks(ctx context.Context) error {
	disks := v.backends.handles(func(k bundle.Disk) bool { return !k.ReadOnly })
	flushed := make(chan error, 1)
	go func() { flushed <- v.guard(func() error { return flush(disks) }) }()
	var err error
	select {
	case err = <-flushed:
	case <-ctx.Done():
		err = ctx.Err()
	}
	if err != nil {
		return fmt.Errorf("VM %s: its disks cannot be flushed: %w", v.Name(), err)
	}
	return nil
}

// CheckFlushed fails if a paused guest has a completed write that its last flush does not cover.
func (v *VM) CheckFlushed() error {
	s, d := &v.backends, v.Definition()
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := range s.disks {
		if needsStorage(&d.Disks[i]) && s.errors[d.DiskPlace(i)].unflushed.Load() {
			return fmt.Errorf("VM %s: the panic was in the storage, and its disk %s has unflushed writes", v.Name(), d.Disks[i].Source())
		}
	}
	return nil
}

// RAMDisks yields the disks that exist only in the node's memory, with their indices.
func (d *Departing) RAMDisks() iter.Seq2[int, block.Disk] {
	return func(yield func(int, block.Disk) bool) {
		for i, k := range d.vm.Definition().Disks {
			if isWrittenInRAM(k) && !yield(i, d.vm.backends.Disk(i)) {
				return
			}
		}
	}
}

func isWrittenInRAM(k bundle.Disk) bool { return !k.ReadOnly && (k.RAM != 0 || k.Image != "") }

// RAMDiskBytes returns how much data the disks of Departing.RAMDisks have.
func (v *VM) RAMDiskBytes() (sum uint64) {
	for _, disk := range v.backends.handles(isWrittenInRAM) {
		for at, length := disk.NextData(0); length > 0; at, length = disk.NextData(at + length) {
			sum += length
		}
	}
	return sum
}

// Addresses returns what Incoming.ExpectAddresses takes.
func (d *Departing) Addresses() []byte { return d.vm.manager.env.Networks.Learned(d.vm.Definition()) }

// Connections yields the firewall's table in pieces, for Incoming.ExpectConnections.
func (d *Departing) Connections() iter.Seq[[]byte] {
	return d.vm.manager.env.Networks.Connections(d.vm.Definition())
}

// Abort lets the VM go on.
func (d *Departing) Abort() error { return d.vm.guard(d.Handover.Abort) }
