package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/internal/cpuclaim"
	"ringo/internal/release"
	"ringo/memory/backing"
)

// ErrFailoverCapacity says that a VM would take the room that is kept for the loss of a node.
var ErrFailoverCapacity = errcode.Conflict.Suggest("the cluster would lack failover capacity", remedy.ReduceFailoverCapacity)

// capacityInterval is how often the leader checks that the room is still there.
const capacityInterval = 5 * time.Second

// SetFailover sets for the loss of how many nodes the cluster keeps room: 0 or 1.
func (m *Member) SetFailover(ctx context.Context, nodes int) error {
	s := m.session()
	switch {
	case s == nil:
		return ErrNoCluster
	case nodes < 0 || nodes > 1:
		return fmt.Errorf("%w: failover: found %d, expected 0 or 1", state.ErrInvalid, nodes)
	case nodes > 0:
		if err := s.require(since(release.Level02), "cannot keep failover capacity"); err != nil {
			return err
		}
	}
	return m.changePolicy(ctx, func(p *state.Policy) { p.Failover = nodes })
}

// LostCapacity returns why the cluster cannot lose a node although it should; "" if it can, or need not.
func (m *Member) LostCapacity() string {
	if s := m.session(); s != nil {
		return s.shortfall()
	}
	return ""
}

func (s *session) shortfall() string {
	if c := s.capacity(nil); c != nil {
		return c.Shortfalls().String()
	}
	return ""
}

// watchCapacity keeps the problem of lost capacity, which only the leader reports, and logs when it
// begins and ends.
func (s *session) watchCapacity(leads bool) {
	now := ""
	if leads {
		now = s.shortfall()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	log := s.m.c.Node.Log
	switch {
	case now != "" && s.lostCapacity == "":
		log.Warnf("cluster %s: lacks failover capacity: %s", s.bootstrap.Name, now)
	case now == "" && s.lostCapacity != "" && leads:
		log.Infof("cluster %s: failover capacity is no longer a problem", s.bootstrap.Name)
	}
	s.lostCapacity = now
}

// capacity copies the state, with the VM that change returns, if there is one. It is nil if the cluster
// keeps no room for a failover, or change returns nil.
func (s *session) capacity(change func(*state.State) *state.VM) *core.Capacity {
	up := s.upByHeartbeats()
	c, _ := agent.Read(s.agent, func(v agent.View) (c *core.Capacity) {
		switch {
		case v.Policy.Failover == 0:
		case change == nil:
			c = core.CapacityOf(v.State, up, nil)
		default:
			if changed := change(v.State); changed != nil {
				c = core.CapacityOf(v.State, up, changed)
			}
		}
		return c
	})
	return c
}

// upByHeartbeats takes a member for down if all links to it are lost.
func (s *session) upByHeartbeats() func(node string) bool {
	lost, alive := map[string]bool{}, map[string]bool{}
	if s.heartbeats != nil {
		for _, l := range s.heartbeats.Links() {
			lost[l.Peer], alive[l.Peer] = true, alive[l.Peer] || l.State != heartbeat.Lost
		}
	}
	return func(node string) bool { return !lost[node] || alive[node] }
}

// admit calls propose unless a change of a VM would leave no room for the loss of a node. after gives
// a copy of the VM as it would be, or false if it would need no more room than now. propose gets the
// value for Change.Among, and is repeated if another member's change came between.
func (s *session) admit(key, name string, after func(state.VM) (state.VM, bool), propose func(among uint64) error) error {
	var among uint64
	change := func(st *state.State) *state.VM {
		v, grows := after(*cmp.Or(st.VMs[key], &state.VM{Name: name}))
		if !grows {
			return nil
		}
		among = st.Running()
		return &v
	}
	if s.capacity(change) == nil {
		return propose(0)
	}
	s.admitting.Lock()
	defer s.admitting.Unlock()
	for {
		among = 0
		if c := s.capacity(change); c != nil {
			if short := c.Shortfalls(); len(short) > 0 {
				return fmt.Errorf("VM %s: %w: %v", name, ErrFailoverCapacity, short)
			}
		}
		if err := propose(among); !errors.Is(err, state.ErrOvertaken) {
			return err
		}
	}
}

// proposeStart proposes a change that turns a VM on, on a node unless that is "".
func (s *session) proposeStart(ctx context.Context, x *state.VM, node string, c state.Change) error {
	return s.admit(x.Key(), x.Name, func(v state.VM) (state.VM, bool) {
		was := v.On
		v.On = true
		if node != "" {
			v.Owner = node
		}
		return v, !was
	}, func(among uint64) error {
		c.Among = among
		return s.agent.Propose(ctx, c)
	})
}

// redefined is an argument of admit: a VM that is on gets the memory of another definition.
func redefined(next *state.VM) func(state.VM) (state.VM, bool) {
	least := func(v *state.VM) uint64 { return cmp.Or(v.MemoryMin, v.Memory) + v.DeviceMemory }
	return func(v state.VM) (state.VM, bool) {
		if v.Version == 0 {
			return *next, next.On
		}
		grows := v.On && (next.TotalMemory() > v.TotalMemory() || least(next) > least(&v) || next.Nested && !v.Nested ||
			next.FaultTolerant && !v.FaultTolerant || len(next.Nodes) > 0 && !slices.Equal(next.Nodes, v.Nodes))
		grows = grows || v.On && !next.CPUClaim.IsWithin(v.CPUClaim)
		v.CPUClaim = next.CPUClaim
		v.Memory = next.Memory
		v.MemoryMin = next.MemoryMin
		v.DeviceMemory = next.DeviceMemory
		v.Nodes = next.Nodes
		v.Nested = next.Nested
		v.FaultTolerant, v.SecondarySite = next.FaultTolerant, next.SecondarySite
		return v, grows
	}
}

// AdmitLocal implements vm.Cluster.
func (s *session) AdmitLocal(name string, with, without backing.Amounts, localCPUs, itsCPUs cpuclaim.Claim) error {
	c := s.capacity(nil)
	if c == nil {
		return nil
	}
	c.Report(s.m.Self(), with, localCPUs.Plus(itsCPUs))
	short := c.Shortfalls()
	c.Report(s.m.Self(), without, localCPUs)
	if len(short) > 0 && short.Worse(c.Shortfalls()) {
		return fmt.Errorf("VM %s: %w: %v", name, ErrFailoverCapacity, short)
	}
	return nil
}
