package member

import (
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/node/vm"
)

// derived caches what a session computes from the records of all VMs. Periodic jobs and lists use it, so that their
// work does not grow with the cluster while no VM changes.
type derived struct {
	namesakes   agent.Derived[[]state.Namesake]
	inventories agent.Derived[map[string][]*state.LocalVM]
	renamed     agent.Derived[[]vm.Renamed]
	nvrams      agent.Derived[nvramVMs]
	unfinished  agent.Derived[[]state.Change]
	unowned     agent.Derived[[]string]
	counts      agent.Derived[map[string]int]
}

// derive returns a cached value, which the caller must not change. It is the zero value if the node has no state.
func derive[T any](s *session, cache *agent.Derived[T], compute func(agent.View) T) T {
	value, _ := agent.Read(s.agent, func(v agent.View) T { return cache.Of(v, compute) })
	return value
}

// CountVMs returns how many HA VMs should run on each node. The caller must not change the result.
func (m *Member) CountVMs() map[string]int {
	s := m.session()
	if s == nil {
		return nil
	}
	return derive(s, &s.derived.counts, func(v agent.View) map[string]int {
		counts := map[string]int{}
		for _, x := range v.VMs {
			if x.On {
				counts[x.Owner]++
			}
		}
		return counts
	})
}

// Unowned implements vm.Cluster.
func (s *session) Unowned() []string {
	return derive(s, &s.derived.unowned, func(v agent.View) (names []string) {
		for _, x := range v.VMs {
			if x.Owner == "" {
				names = append(names, x.Name)
			}
		}
		return names
	})
}
