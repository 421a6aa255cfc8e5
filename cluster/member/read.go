package member

import (
	"context"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/wait"
)

// Read returns what get makes of this node's view of its cluster. It fails with ErrNoCluster if the node is in no
// cluster, or if m is nil. Otherwise it is agent.Read, whose rules get must follow: it does not block, calls nothing
// of the Member but Self, changes nothing, and copies what it returns.
//
// A caller that ignores the error gets the zero value.
func Read[T any](m *Member, get func(agent.View) T) (T, error) {
	if m != nil {
		if s := m.session(); s != nil {
			return agent.Read(s.agent, get)
		}
	}
	var zero T
	return zero, ErrNoCluster
}

// Joined reports whether the node is in a cluster, even if it does not know the cluster's state. m may be nil.
func (m *Member) Joined() bool { return m != nil && m.session() != nil }

// TakesPart reports whether the node is in a cluster, and its agent has not stopped. m may be nil.
func (m *Member) TakesPart() bool {
	_, err := Read(m, func(agent.View) bool { return true })
	return agent.IgnoreNoState(err) == nil
}

// Await waits until holds is true; see agent.Agent.Await. It fails with ErrNoCluster outside a cluster.
func (m *Member) Await(ctx context.Context, holds func(agent.View) bool) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	return s.agent.Await(ctx, holds)
}

// AwaitVMs is Await for a condition that also depends on this node's VMs. done may take locks and call Read.
func (m *Member) AwaitVMs(ctx context.Context, done func() bool) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	vms := m.c.Node.VMs.Watch()
	defer vms.Close()
	return s.agent.AwaitFunc(ctx, vms.C, done)
}

// Watch fires like agent.Agent.Watch, and when the node joins or leaves a cluster.
func (m *Member) Watch() *wait.Watch { return m.changed.Watch() }

// policy returns a copy of the cluster's policy.
func (m *Member) policy() (state.Policy, error) {
	return Read(m, func(v agent.View) state.Policy { return v.Policy })
}
