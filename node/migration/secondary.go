package migration

import (
	"context"
	"errors"
	"io"

	"ringo/api/bundle"
	"ringo/hv/migrate"
	"ringo/node/vm"
)

// Secondaries runs the secondaries of fault-tolerant VMs, which begin as incoming live migrations.
type Secondaries interface {
	// Admit fails unless the cluster wants this secondary here.
	Admit(*migrate.Hello) error
	// Follow and Rejoin do the work of the methods of migrate.Host with these names.
	Follow(h *migrate.Hello, in *vm.Incoming, conn io.ReadWriteCloser) (runs bool)
	Rejoin(id string) (serve func(io.ReadWriteCloser), err error)
}

var errNoCluster = errors.New("this node is in no cluster")

// SetSecondaries makes the node accept secondaries; with nil it refuses them.
func (m *Manager) SetSecondaries(s Secondaries) {
	d := m.target.Host.(*destination)
	d.mu.Lock()
	defer d.mu.Unlock()
	d.secondaries = s
}

// Describe runs the source's precheck for a secondary. It returns the opening message, and the definition in it.
func (m *Manager) Describe(ctx context.Context, v *vm.VM) (migrate.Hello, *bundle.VM, error) {
	p, err := m.plan(ctx, v, &Options{})
	if err != nil {
		return migrate.Hello{}, nil, err
	}
	return p.hello, p.now, nil
}

func (d *destination) cluster() Secondaries {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.secondaries
}

// admitSecondary checks that the cluster wants the secondary here. It also discards an earlier standby of the VM, which
// lingers if its primary was lost during the pre-copy.
func (d *destination) admitSecondary(h *migrate.Hello) error {
	s := d.cluster()
	if s == nil {
		return errNoCluster
	}
	if err := s.Admit(h); err != nil {
		return err
	}
	d.VMs.HA().DiscardStandby(h.VMKey())
	return nil
}

// Follow implements migrate.Host.
func (d *destination) Follow(h *migrate.Hello, _ migrate.Incoming, conn io.ReadWriteCloser) bool {
	s := d.cluster()
	return s != nil && s.Follow(h, d.find(h).live, conn)
}

// Rejoin implements migrate.Host.
func (d *destination) Rejoin(id string) (func(io.ReadWriteCloser), error) {
	s := d.cluster()
	if s == nil {
		return nil, errNoCluster
	}
	return s.Rejoin(id)
}

func (d *destination) secondaryEnded(v *vm.VM, runs bool) {
	if runs {
		d.Log.Infof("VM %s: its secondary on this node has taken over", v.Name())
		return
	}
	d.VMs.HA().Destroy(v)
	d.Log.Infof("VM %s: its secondary on this node has ended", v.Name())
}
