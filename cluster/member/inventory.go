package member

import (
	"maps"
	"slices"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/plural"
	"ringo/internal/vmid"
	"ringo/node/health"
	"ringo/node/vm"
)

// Inventories returns the VMs without HA of each other member that has reported them, sorted by name. The caller must
// not change the result.
func (m *Member) Inventories() map[string][]*state.LocalVM {
	if s := m.session(); s != nil {
		return s.inventories()
	}
	return nil
}

func (s *session) inventories() map[string][]*state.LocalVM {
	return derive(s, &s.derived.inventories, func(v agent.View) map[string][]*state.LocalVM {
		all := map[string][]*state.LocalVM{}
		for node := range v.Inventories {
			if node != s.m.Self() {
				all[node] = v.LocalVMs(node)
			}
		}
		return all
	})
}

// HasLocal reports whether this node's settings have the VM with an ID.
func (m *Member) HasLocal(id vmid.ID) bool { return m.c.Node.Config.Store().IdentityByID(id) != "" }

// Remote implements vm.Cluster.
func (s *session) Remote() (all []vm.RemoteVM) {
	inventories := s.m.Inventories()
	for _, node := range slices.Sorted(maps.Keys(inventories)) {
		for _, v := range inventories[node] {
			all = append(all, vm.RemoteVM{Node: node, Name: v.Name, ID: v.Identity.ID(), Identity: v.Identity, Volumes: v.Volumes})
		}
	}
	return all
}

// inventoryProblems reports the VMs of this node for whose definitions the cluster's state has no room.
func (s *session) inventoryProblems() []health.Problem {
	names, _ := agent.Read(s.agent, func(view agent.View) (names []string) {
		if !s.mayReport(view) {
			return nil
		}
		for _, v := range view.Inventories[s.m.Self()] {
			if v.Partial {
				names = append(names, v.Name)
			}
		}
		return names
	})
	if len(names) == 0 {
		return nil
	}
	return []health.Problem{health.Warningf(health.Settings, "inventory",
		"the cluster has no room for the definitions of %s, such as %s, which cannot be recovered on another node; shorten long user data and notes",
		plural.Of(len(names), "VM"), slices.Min(names))}
}

// namesakeProblems reports each VM of this node whose name another VM of the cluster has too.
func (s *session) namesakeProblems() []health.Problem {
	find := func(view agent.View) []state.Namesake { return view.Namesakes(s.m.Self()) }
	all, _ := agent.Read(s.agent, func(view agent.View) (all []health.Problem) {
		for _, n := range s.derived.namesakes.Of(view, find) {
			other := "an HA VM"
			if n.Node != "" {
				other = "a VM of the node " + n.Node
			}
			all = append(all, health.Warningf(health.Namesake, "vm "+n.Name, "the VM %s has the same name as %s; rename one of the two", n.Name, other))
		}
		return all
	})
	return all
}
