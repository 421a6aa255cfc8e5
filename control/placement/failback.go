package placement

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/control/fault"
	"ringo/control/replicated"
	"ringo/control/users"
)

// drained returns the VMs that have left this node since its maintenance began, with their destinations.
func (m *Drainer) drained() map[string]string {
	if all, ok := replicated.Decode[map[string]string](m.Drained, m.Cluster.Self); ok {
		return all
	}
	return map[string]string{}
}

func (m *Drainer) setDrained(all map[string]string) {
	if len(all) == 0 {
		m.Forget()
		return
	}
	text, _ := json.Marshal(all) // it cannot fail
	if err := m.Drained.SetLater(m.Cluster.Self, text); err != nil {
		m.Node.Log.Warnf("a failback will not bring back all VMs that have left this node: %v", err)
	}
}

// Forget ends the record of the VMs that Failback would bring back.
func (m *Drainer) Forget() {
	if _, ok := m.Drained.Get(m.Cluster.Self); ok {
		m.Drained.DeleteLater(m.Cluster.Self)
	}
}

// Begin is called before a drain or a restart. It starts a new record, unless the node is in maintenance mode.
func (m *Drainer) Begin() {
	away := false
	m.Cluster.View(func(v agent.View) { away = v.Members[m.Cluster.Self] != nil && v.Members[m.Cluster.Self].Maintenance })
	if !away {
		m.Forget()
	}
}

// Failback migrates the VMs back that the last drain or restart has moved away. Those that fail stay in the record.
func (m *Drainer) Failback(ctx context.Context, u users.User, progress func(done, total uint64)) (report string, err error) {
	m.Overview.Invalidate()
	c, err := m.Overview.Get(ctx, u)
	if err != nil {
		return "", err
	}
	left := m.drained()
	names := slices.Sorted(maps.Keys(left))
	var lines []string
	var failed []error
	for i, name := range names {
		at, err := locationOf(c.VMs, name, left[name]), error(nil)
		if at != "" && at != c.Self {
			err = m.Migrations.Between(ctx, u, name, at, c.Self, false, nil)
		}
		switch {
		case err != nil:
			failed = append(failed, fmt.Errorf("%s stays on %s: %w", name, at, err))
		case at == "":
			lines = append(lines, name+": is on no node any more")
		default:
			lines = append(lines, name+": is back")
		}
		if err == nil {
			delete(left, name)
			m.setDrained(left)
		}
		progress(uint64(i+1), uint64(len(names)))
	}
	if len(names) == 0 {
		lines = []string{"no VM has left this node by a drain"}
	}
	if len(failed) > 0 {
		err = fault.New(fault.Conflict, errors.Join(failed...).Error(), "fix that, and repeat the failback")
	}
	return strings.Join(lines, "\n"), err
}

// locationOf returns the node of a VM that was drained to a node, or "". Among namesakes it is the one that is still there.
func locationOf(all []v1.ClusterVM, name, drainedTo string) string {
	all = slices.DeleteFunc(slices.Clone(all), func(v v1.ClusterVM) bool { return v.Name != name })
	if len(all) == 1 {
		return all[0].Node
	}
	if slices.ContainsFunc(all, func(v v1.ClusterVM) bool { return v.Node == drainedTo }) {
		return drainedTo
	}
	return ""
}
