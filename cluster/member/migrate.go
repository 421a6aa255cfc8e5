package member

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/hv/migrate"
	"ringo/node/migration"
)

const (
	// commitTimeout is how long a frozen VM waits for the commit of its migration.
	commitTimeout = 5 * time.Second
	// abortTimeout is how long the caller of Migrate then waits for the abort to be committed.
	abortTimeout = 30 * time.Second
)

// ErrInDoubt says that a migration is in doubt: the VM stays frozen until a quorum decides where it
// runs.
var ErrInDoubt = errcode.Timeout.New("the cluster has not decided yet where the VM runs; it stays paused until there is quorum", "")

// ErrSameNode says that the destination of a migration is its source.
var ErrSameNode = errcode.Conflict.New("it runs on that node already", "")

// Migrate live-migrates a running HA VM from this node to another member.
func (m *Member) Migrate(ctx context.Context, name, to string, open migration.Dialer, o migration.Options) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	self, v := m.Self(), m.VM(name)
	member, _ := Read(m, func(v agent.View) bool {
		return v.Members[to] != nil && !v.Members[to].Witness
	})
	switch {
	case v == nil || v.Owner != self:
		return fmt.Errorf("%w: VM %q on this node", state.ErrNotFound, name)
	case !member:
		return fmt.Errorf("%w: node %q", state.ErrNotFound, to)
	case to == self:
		return fmt.Errorf("VM %s: %w: %s", name, ErrSameNode, to)
	case !v.MayRunOn(to):
		return migrate.PrecheckError{v.CheckNode(to).Error()}
	}
	o.To = to
	if len(v.Secondaries) > 0 {
		return s.switchOver(ctx, v, open, o)
	}
	o.Abandoned = func() bool {
		now := m.record(v.Key())
		return now != nil && now.Epoch > v.Epoch && (now.Owner != to || !now.On)
	}
	return m.c.Node.Migrations.MigrateHA(ctx, name, v.Epoch, open, o, func(ctx context.Context, why error) error { return s.commitMigration(ctx, v, to, why) })
}

// commitMigration hands a frozen VM over to another member, unless err says that the destination
// lacks its state. After an error the VM is this node's, or will be: the cluster resumes it.
func (s *session) commitMigration(ctx context.Context, v *state.VM, to string, err error) error {
	if err == nil {
		short, cancel := context.WithTimeout(ctx, commitTimeout)
		defer cancel()
		if err = s.agent.CommitMigration(short, v.Key(), v.Epoch, to); err == nil {
			return nil
		}
	}
	// The commit may still be applied, now or later. Only another log entry voids it.
	kept := make(chan error, 1)
	s.work.Go(func() { kept <- s.abortMigration(v) })
	select {
	case no := <-kept:
		if now := s.m.record(v.Key()); errors.Is(no, state.ErrStale) && now != nil && now.Owner == to {
			return nil
		}
		return err
	case <-time.After(abortTimeout):
		return ErrInDoubt
	}
}

// abortMigration commits the VM to this node, unless another entry came first. It retries until
// there is an answer.
func (s *session) abortMigration(v *state.VM) error {
	for {
		ctx, cancel := context.WithTimeout(context.Background(), commitTimeout)
		err := s.agent.CommitMigration(ctx, v.Key(), v.Epoch, s.m.Self())
		cancel()
		if !errors.Is(err, context.DeadlineExceeded) {
			return err
		}
	}
}

// cancelStaleIncoming cancels the live migrations to this node that the cluster has overtaken. The
// core halts only VMs that it has begun to start, which it does not without a lease.
func (s *session) cancelStaleIncoming() {
	n := s.m.c.Node
	vms := slices.Clone(n.VMs.HAVMs())
	before, _ := agent.Read(s.agent, func(view agent.View) map[string]uint64 {
		before := map[string]uint64{}
		for _, v := range vms {
			switch x := view.VMs[v.Key()]; {
			case x == nil: // deleted, or this node does not know it yet
				before[v.Key()] = view.LastEpoch
			case !x.On || x.Owner != s.m.Self():
				before[v.Key()] = x.Epoch
			}
		}
		return before
	})
	for key, epoch := range before {
		n.HA.CancelIncoming(key, epoch)
	}
}

// Decided waits until a VM has left an epoch, and reports whether it went from there to this node.
func (s *session) Decided(key string, epoch uint64) bool {
	// Only the view in which the epoch has ended tells, because the VM may move on at once.
	here := make(chan bool, 1)
	err := s.agent.Await(context.Background(), func(v agent.View) bool {
		x := v.VMs[key]
		if x != nil && x.Epoch <= epoch {
			return false
		}
		select {
		case here <- x != nil && x.On && x.Owner == s.m.Self() && x.Previous == epoch:
		default:
		}
		return true
	})
	return err == nil && <-here
}
