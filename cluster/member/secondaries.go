package member

import (
	"context"
	"errors"
	"io"

	"ringo/api/advice"
	"ringo/api/errcode"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/hv/migrate"
	"ringo/node/migration"
	"ringo/node/vm"
)

var errSwitchoverOptions = errcode.Conflict.New("a fault-tolerant VM moves by a switchover, which takes no limit, pools or networks", "leave them out")

// ChangeSecondary commits a change that PlanSecondary has returned. The VM's primary then seeds a new secondary.
func (m *Member) ChangeSecondary(ctx context.Context, change state.SecondaryChange) error {
	return m.propose(ctx, state.Change{Secondary: &change})
}

// SetDialer sets how primaries connect to the nodes of their secondaries.
func (m *Member) SetDialer(dial func(node string) migration.Dialer) { m.dial.Store(&dial) }

func (m *Member) dialer(node string) migration.Dialer {
	if dial := m.dial.Load(); dial != nil {
		return (*dial)(node)
	}
	return func(context.Context) (io.ReadWriteCloser, error) {
		return nil, errors.New("this node is still starting")
	}
}

// DropSecondaries implements vm.Cluster.
func (s *session) DropSecondaries(ctx context.Context, key string) error {
	return s.ft.DropSecondaries(ctx, key)
}

// owned implements ftvm.Env.Owned.
func (h *host) owned(key string) (*vm.VM, uint64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if g := h.vms[key]; g != nil {
		return g.vm, g.epoch
	}
	return nil, 0
}

// switchOver moves a VM that has a secondary to another node, after the precheck of a live migration.
func (s *session) switchOver(ctx context.Context, v *state.VM, open migration.Dialer, o migration.Options) error {
	n := s.m.c.Node
	running, err := n.VMs.Find(v.Name)
	switch {
	case err != nil:
		return err
	case o.Limit != 0 || len(o.Pools)+len(o.Networks) > 0:
		return errSwitchoverOptions
	case v.SecondaryOn(o.To).ID == 0:
		err, _ = agent.Read(s.agent, func(view agent.View) error { return view.CheckSecondary(v, o.To) })
		if err != nil {
			return migrate.PrecheckError{advice.Text(err)}
		}
		err = n.Migrations.MigrateHA(ctx, v.Name, v.Epoch, open, migration.Options{To: o.To, Check: true}, nil)
	}
	if err != nil || o.Check {
		return err
	}
	if err := running.Busy(); err != nil {
		return err
	}
	return s.ft.Switchover(ctx, v, o.To, o.Progress)
}
