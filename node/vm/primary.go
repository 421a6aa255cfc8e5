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
	"ringo/hv/ft"
	"ringo/storage/clusterpool"
)

// dropTimeout is how long an operation waits for the cluster to drop a VM's secondaries.
const dropTimeout = 5 * time.Second

// ErrRedefined means that the definition in effect has changed since it was sent to another node.
var ErrRedefined = errors.New("its definition has changed meanwhile")

// Checkpoints describes the stream to each of the VM's secondaries, by the secondary's node.
func (v *VM) Checkpoints() map[string]ft.Stats {
	all := map[string]ft.Stats{}
	for _, p := range v.state().primaries {
		all[p.secondary] = p.stats()
	}
	return all
}

// Primary is a VM as the source of one secondary. That is not a job, so snapshots and backups go on meanwhile. Its
// methods do not take VM.op, whose holder may be waiting for End.
type Primary struct {
	*hv.Primary
	vm        *VM
	secondary string // its node
	stats     func() ft.Stats
	ended     chan struct{}
	buffers   *CheckpointBuffers
}

// Buffers returns the memory that is reserved for the checkpoints until End.
func (p *Primary) Buffers() *CheckpointBuffers { return p.buffers }

// Protect begins to track a VM for a secondary on a node, which is built from the described definition.
func (v *VM) Protect(described *bundle.VM, node string, stats func() ft.Stats) (*Primary, error) {
	p := &Primary{vm: v, secondary: node, stats: stats, ended: make(chan struct{})}
	v.op.Lock()
	defer v.op.Unlock()
	if j := v.state().job; j == movingDisk || j == switching {
		return nil, errBusy(v, j)
	}
	if v.Definition() != described {
		return nil, ErrRedefined
	}
	for i, d := range described.Disks {
		if !d.ReadOnly && !v.manager.InClusterPool(d) {
			return nil, errcode.Conflict.Errorf("VM %s: it still runs with disk %d, which is no volume of a cluster pool; restart it", v.Name(), i)
		}
	}
	var err error
	if p.buffers, err = v.reserveCheckpoints("primary"); err != nil {
		return nil, err
	}
	if p.Primary, err = v.machine().Protect(); err != nil {
		p.buffers.release()
		return nil, err
	}
	v.update(func(l *lifecycle) { l.primaries = append(slices.Clip(l.primaries), p) })
	return p, nil
}

// End removes p from the VM's primaries. It is called once: after Abort, or when the VM will not go on here.
func (p *Primary) End() {
	p.vm.update(func(l *lifecycle) {
		l.primaries = slices.DeleteFunc(slices.Clone(l.primaries), func(o *Primary) bool { return o == p })
	})
	p.buffers.release()
	close(p.ended)
}

// Addresses implements migrate.NetworkSource.
func (p *Primary) Addresses() []byte { return p.vm.manager.env.Networks.Learned(p.vm.Definition()) }

// Connections implements migrate.NetworkSource.
func (p *Primary) Connections() iter.Seq[[]byte] {
	return p.vm.manager.env.Networks.Connections(p.vm.Definition())
}

// BeginSwitchover reserves the VM as a live migration does. abort releases it, and may be called only when the VM is
// certain to stay here.
func (p *Primary) BeginSwitchover() (abort func(), err error) {
	v := p.vm
	if err := v.beginJob(outgoing); err != nil {
		return nil, err
	}
	v.backends.volumes.each((*clusterpool.Disk).Hurry)
	return func() {
		v.backends.volumes.thaw()
		v.endJob(outgoing)
	}, nil
}

// FreezeVolumes quiesces the cluster volumes after the last checkpoint of a switchover.
func (p *Primary) FreezeVolumes(ctx context.Context) error { return p.vm.freezeStorage(ctx) }

// dropSecondaries is called before a new run of the VM, and before each change that checkpoints do not carry. The
// leader then chooses a new secondary. That one is not seeded before the caller has released op.
func (v *VM) dropSecondaries() error {
	c := v.manager.ha.member()
	if c == nil || !v.haState().adopted() {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), dropTimeout)
	defer cancel()
	err := c.DropSecondaries(ctx, v.Key())
	for _, p := range v.state().primaries {
		if err == nil {
			err = await(ctx, p.ended)
		}
	}
	if err != nil {
		return fmt.Errorf("VM %s: it is fault-tolerant, and its secondary cannot be dropped: %w", v.Name(), err)
	}
	return nil
}

// dropSecondariesIfOff drops the secondaries of a stopped VM's last run, which must not take over once the disks have
// changed. The caller holds op.
func (v *VM) dropSecondariesIfOff() error {
	if IsOn(v.machine().State()) {
		return nil
	}
	return v.dropSecondaries()
}
