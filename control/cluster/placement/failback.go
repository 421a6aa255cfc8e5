package placement

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/control/replicated"
	"ringo/control/user/users"
)

// drainedVM records where a drain has moved a VM.
type drainedVM struct {
	To   string `json:"to"`
	UUID string `json:"uuid,omitempty"` // empty for a VM of an early machine version
	// Namesakes are the nodes that had a different VM with the same name.
	Namesakes []string `json:"namesakes,omitempty"`
}

// recordOf returns the record of a VM that has moved to the node to. c is the cluster as it was before the drain.
func recordOf(c *v1.Cluster, d *bundle.VM, to string) drainedVM {
	r := drainedVM{To: to, UUID: d.UUID}
	for _, v := range c.VMs {
		if v.Name == d.Name && v.Node != c.Self && v.Node != to {
			r.Namesakes = append(r.Namesakes, v.Node)
		}
	}
	return r
}

// drained returns the VMs that have left this node since its maintenance began.
func (m *Drainer) drained() map[string]drainedVM {
	if all, ok := replicated.Decode[map[string]drainedVM](m.Drained, m.Cluster.Self); ok {
		return all
	}
	return map[string]drainedVM{}
}

func (m *Drainer) setDrained(all map[string]drainedVM) {
	if len(all) == 0 {
		m.Forget()
		return
	}
	text, _ := json.Marshal(all) // it cannot fail
	if err := m.Drained.SetLater(m.Cluster.Self, text); err != nil {
		m.Node.Log.Warnf("a failback will not bring back all VMs that have left this node: %v", err)
	}
}

// Forget deletes the record of the VMs that Failback would bring back.
func (m *Drainer) Forget() {
	if _, ok := m.Drained.Get(m.Cluster.Self); ok {
		m.Drained.DeleteLater(m.Cluster.Self)
	}
}

// Begin must be called before a drain or a restart. It starts a new record, unless the node is already in
// maintenance mode, so repeated drains add to one record.
func (m *Drainer) Begin() {
	away := false
	m.Cluster.View(func(v agent.View) { away = v.Members[m.Cluster.Self] != nil && v.Members[m.Cluster.Self].Maintenance })
	if !away {
		m.Forget()
	}
}

// Failback migrates back the VMs that the last drain or restart moved away. A VM whose migration fails stays in
// the record, so Failback can be repeated.
func (m *Drainer) Failback(ctx context.Context, u users.User, progress func(done, total uint64)) (report string, err error) {
	m.Overview.Invalidate()
	c, err := m.Overview.Get(ctx, u)
	if err != nil {
		return "", err
	}
	left, all := m.drained(), m.Locator.List(ctx, u)
	names := slices.Sorted(maps.Keys(left))
	var lines []string
	var failed []error
	for i, name := range names {
		at, err := locationOf(all, name, left[name]), error(nil)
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
		err = errcode.Conflict.New(errors.Join(failed...).Error(), "fix that, and repeat the failback")
	}
	return strings.Join(lines, "\n"), err
}

// locationOf returns the node that now has a drained VM, or "". It identifies the VM by its UUID, except on an
// unreachable node, whose UUIDs are unknown.
func locationOf(all []v1.VM, name string, d drainedVM) (node string) {
	for _, v := range all {
		switch same := v.Latest().UUID == d.UUID; {
		case v.Name != name || slices.Contains(d.Namesakes, v.Node):
		case v.Node == d.To && (same || v.State == v1.StateUnknown):
			return v.Node
		case same || v.Protected && v.State == v1.StateUnknown:
			node = v.Node
		}
	}
	return node
}
