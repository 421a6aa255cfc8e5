package member

import (
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/node/migration"
)

const (
	// commitTime is how long a VM may stand still until the cluster has decided where it is.
	commitTime = 5 * time.Second
	// voidTime is how long whoever asked for the move waits until the node knows that it has
	// kept a VM for which that took too long.
	voidTime = 30 * time.Second
)

// ErrOpen says that a VM stands still until most members are there to decide where it is.
var ErrOpen = errors.New("the cluster has not decided yet where the VM goes on; it stands still until most members are there")

// Migrate moves a running VM of the cluster from this node to another member.
func (m *Member) Migrate(ctx context.Context, name, to string, open migration.Dialer, o migration.Options) error {
	s := m.session()
	if s == nil {
		return ErrNone
	}
	self, v := m.Self(), m.VM(name)
	member := false
	_ = m.View(func(v agent.View) { member = v.State != nil && v.Members[to] != nil && !v.Members[to].Witness })
	switch {
	case v == nil || v.Owner != self:
		return fmt.Errorf("%w: VM %q on this node", state.ErrNone, name)
	case !member:
		return fmt.Errorf("%w: node %q", state.ErrNone, to)
	case to == self:
		return fmt.Errorf("VM %s: %w on %s", name, state.ErrExists, to)
	}
	o.To = to
	return m.c.Node.Migrations.MigrateHA(ctx, name, v.Epoch, open, o, func(ctx context.Context, why error) error { return s.commit(ctx, v, to, why) })
}

// commit gives a VM that stands still to another member, unless an error says that this does
// not have it. After an error it is this node's still, or will be: the cluster lets it go on.
func (s *session) commit(ctx context.Context, v *state.VM, to string, err error) error {
	if err == nil {
		short, cancel := context.WithTimeout(ctx, commitTime)
		defer cancel()
		if err = s.agent.Commit(short, v.Name, v.Epoch, to); err == nil {
			return nil
		}
	}
	// It may be decided all the same, now or later. Only another decision makes that void.
	kept := make(chan error, 1)
	s.work.Go(func() { kept <- s.keep(v) })
	select {
	case no := <-kept:
		if now := s.m.VM(v.Name); errors.Is(no, state.ErrStale) && now != nil && now.Owner == to {
			return nil
		}
		return err
	case <-time.After(voidTime):
		return ErrOpen
	}
}

// keep has the cluster decide that a VM goes on here, unless something else was decided
// before. It tries until there is an answer.
func (s *session) keep(v *state.VM) error {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), commitTime)
		err := s.agent.Commit(ctx, v.Name, v.Epoch, s.m.Self())
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
	}
}

// dropArrivals cancels the live migrations to this node that the cluster has overtaken. The core
// halts only VMs that it has begun to start, which it does not without a lease.
func (s *session) dropArrivals() {
	n, before := s.m.c.Node, map[string]uint64{}
	vms := n.VMs.List()
	s.host.view(func(st *state.State) {
		for _, v := range vms {
			switch x := st.VMs[v.Name()]; {
			case !v.IsHA():
			case x == nil: // deleted, or this node does not know it yet
				before[v.Name()] = st.LastEpoch
			case !x.On || x.Owner != s.m.Self():
				before[v.Name()] = x.Epoch
			}
		}
	})
	for name, epoch := range before {
		n.HA.CancelIncoming(name, epoch)
	}
}

// Has implements node.Cluster.
func (s *session) Has(vm string) (has bool) {
	s.host.view(func(st *state.State) { has = st.VMs[vm] != nil })
	return has
}

// Decided implements node.Cluster.
func (s *session) Decided(vm string, epoch uint64) bool {
	for {
		known, here := false, false
		err := s.agent.View(func(v agent.View) {
			if v.State == nil {
				return
			}
			x := v.VMs[vm]
			known = x == nil || x.Epoch > epoch
			here = x != nil && x.On && x.Owner == s.m.Self() && x.Previous == epoch
		})
		if known || err != nil {
			return here && err == nil
		}
		time.Sleep(10 * time.Millisecond)
	}
}
