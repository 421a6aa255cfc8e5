package member

import (
	"crypto/rand"
	"fmt"
	"time"

	"ringo/api/bundle"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/vmid"
	"ringo/internal/yamltext"
	"ringo/node/vm"
)

// HasIDs reports whether the cluster gives its VMs IDs. A node's own level follows a moment later.
func (m *Member) HasIDs() bool {
	has, _ := Read(m, agent.View.HasIDs)
	return has
}

// identify completes the identity and the key of a VM that is about to be proposed. d is its definition.
func (m *Member) identify(v *state.VM, d *bundle.VM) error {
	switch {
	case v.Version > 0:
		if last := m.VM(v.Name); last != nil && last.FixedKey != "" && v.FixedKey == "" {
			v.FixedKey, v.Identity = last.FixedKey, last.Identity
		}
	case m.HasIDs():
		v.Identity = v.Identity.Assign(vmid.New(), v.Name, d.UUID, time.Now())
		if v.FixedKey == "" {
			v.FixedKey = string(v.Identity.ID())
		}
	case v.Key() != v.Name:
		return fmt.Errorf("VM %s: %w runs in this cluster, and the VM has been running since before its node joined; restart it first", v.Name, ErrEarlierVersion)
	default:
		v.FixedKey, v.Identity = "", v.Identity.Mark(v.Name)
	}
	return nil
}

// assignIDs returns the change that gives the VMs of a state their IDs.
func assignIDs(st *state.State) *state.AssignIDs {
	a := &state.AssignIDs{Seed: rand.Text(), Time: time.Now().UTC(), UUIDs: map[string]string{}}
	for _, v := range st.VMs {
		if !v.AwaitsID() {
			continue
		}
		var d struct{ UUID string }
		text := []byte(v.Definition)
		if yamltext.Decode(text, yamltext.ConfigValues(text), &d) == nil && d.UUID != "" {
			a.UUIDs[v.Name] = d.UUID
		}
	}
	return a
}

// Renamed implements vm.Cluster.
func (s *session) Renamed() []vm.Renamed {
	return derive(s, &s.derived.renamed, func(view agent.View) (all []vm.Renamed) {
		for _, v := range view.VMs {
			if len(v.Identity.Former()) > 0 {
				all = append(all, vm.Renamed{Name: v.Name, Identity: v.Identity})
			}
		}
		for node, inventory := range view.Inventories {
			for _, v := range inventory {
				if node != s.m.Self() && !v.Taken.Done && len(v.Identity.Former()) > 0 {
					all = append(all, vm.Renamed{Name: v.Name, Identity: v.Identity})
				}
			}
		}
		return all
	})
}
