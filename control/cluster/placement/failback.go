package placement

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/control/replicated"
	"ringo/control/user/users"
	"ringo/internal/vmid"
)

// drainedVM records where a drain has moved a VM. It is filed under the VM's selector.
type drainedVM struct {
	To string `json:"to"`
	// Name is the name that a VM with an ID had then. The other fields identify a VM without an ID.
	Name string `json:"name,omitempty"`
	UUID string `json:"uuid,omitempty"` // empty for a VM of an early machine version
	// Namesakes are the nodes that had a different VM with the same name.
	Namesakes []string `json:"namesakes,omitempty"`
}

// recordOf returns the record of a VM that has moved to the node to. c is the cluster as it was before the drain.
func recordOf(c *v1.Cluster, selector string, d *bundle.VM, to string) drainedVM {
	if _, isID := vmid.Selected(selector); isID {
		return drainedVM{To: to, Name: d.Name}
	}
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
	text, _ := json.Marshal(all)                                  // it cannot fail
	if err := m.Drained.Amend(m.Cluster.Self, text); err != nil { // only this node reads it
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
	away, _ := member.Read(m.Cluster.Member, func(v agent.View) bool {
		return v.Members[m.Cluster.Self] != nil && v.Members[m.Cluster.Self].Maintenance
	})
	if !away {
		m.Forget()
	}
}

// Failback migrates back the VMs that the last drain or restart moved away. A VM whose migration fails stays in
// the record, so Failback can be repeated.
func (m *Drainer) Failback(ctx context.Context, u users.User, progress Progress) (report string, err error) {
	if _, err := m.Cluster.Membership(); err != nil {
		return "", err
	}
	left, all := m.drained(), m.Locator.List(ctx, u)
	nameOf := func(selector string) string { return cmp.Or(left[selector].Name, selector) }
	selectors := slices.SortedFunc(maps.Keys(left), func(a, b string) int { return cmp.Compare(nameOf(a), nameOf(b)) })
	var lines []string
	var failed []error
	for i, selector := range selectors {
		v := findDrained(all, selector, left[selector])
		beginVM(progress, cmp.Or(v.Name, nameOf(selector)), i, len(selectors))
		outcome, err := m.bringBack(ctx, u, v, left[selector], progress)
		if err != nil {
			failed = append(failed, err)
		} else {
			lines = append(lines, cmp.Or(v.Name, nameOf(selector))+": "+outcome)
			delete(left, selector)
			m.setDrained(left)
		}
	}
	if len(selectors) == 0 {
		lines = []string{"no VM has left this node by a drain"}
	}
	if len(failed) > 0 {
		err = errcode.Conflict.New(errors.Join(failed...).Error(), "fix that, and repeat the failback")
	}
	return strings.Join(lines, "\n"), err
}

// bringBack migrates a drained VM to this node, and says what has become of it.
func (m *Drainer) bringBack(ctx context.Context, u users.User, v v1.VM, d drainedVM, progress Progress) (outcome string, err error) {
	self, began := m.Cluster.Self, time.Now()
	selector := vmid.Ref{ID: vmid.ID(v.ID), Name: v.Name}.Selector()
	if v.Node == "" {
		return "is on no node any more", nil
	}
	if v.Node != self {
		err = m.Migrations.Between(ctx, u, selector, v.Node, self, false, progress.Progress)
	}
	if err == nil {
		return "is back", nil
	}
	if ctx.Err() != nil {
		return "", fmt.Errorf("%s is not back: %w", v.Name, err)
	}
	// A migration also fails if its source is lost, and the cluster then moves the VM. So look where it is now.
	m.Node.Log.Warnf("VM %s: its failback from %s has failed: %v", v.Name, v.Node, err)
	now := findDrained(m.Locator.List(ctx, u), selector, d)
	return afterFailure(&v, &now, self, time.Since(began), err)
}

// afterFailure says what has become of a VM whose migration to the node self has failed with cause, after the time
// took. cause is given only if the VM is as it was before. Otherwise it is just a symptom of the source's loss.
func afterFailure(before, now *v1.VM, self string, took time.Duration, cause error) (outcome string, err error) {
	name, status := before.Name, now.CurrentStatus()
	restarted := isOn(before) && isOn(now) && now.Uptime < took.Seconds()
	switch {
	case now.Node == "":
		return "", fmt.Errorf("%s is on no node, after its migration from %s was interrupted", name, before.Node)
	case now.Node == self && restarted:
		return "is back, but was restarted, because its migration from " + before.Node + " was interrupted", nil
	case now.Node == self && isOn(now):
		return "is back", nil
	case restarted:
		return "", fmt.Errorf("%s was restarted and runs on %s, because its migration from %s was interrupted", name, now.Node, before.Node)
	case now.Node == before.Node && now.State == before.State && status.State != v1.StatusUnknown:
		return "", fmt.Errorf("%s stays on %s: %w", name, now.Node, cause)
	}
	state := strings.TrimSuffix(status.State+": "+status.Reason, ": ")
	return "", fmt.Errorf("the migration of %s from %s was interrupted; its state on %s is %s", name, before.Node, now.Node, state)
}

func isOn(v *v1.VM) bool { return v.State == v1.StateRunning || v.State == v1.StatePaused }

// findDrained returns a drained VM as it is now; its Node is "" if no node has it.
func findDrained(all []v1.VM, selector string, d drainedVM) (found v1.VM) {
	id, isID := vmid.Selected(selector)
	if !isID {
		return findByName(all, selector, d)
	}
	for _, v := range all {
		if v.ID == string(id) && (found.Node == "" || v.Protected) { // of two twins, the local one does not run
			found = v
		}
	}
	return found
}

// findByName finds a VM that had no ID when it was drained. It identifies the VM by its UUID, except on an unreachable
// node, whose UUIDs are unknown.
func findByName(all []v1.VM, name string, d drainedVM) (found v1.VM) {
	for _, v := range all {
		switch same := v.Latest().UUID == d.UUID; {
		case v.Name != name || slices.Contains(d.Namesakes, v.Node):
		case v.Node == d.To && (same || v.State == v1.StateUnknown):
			return v
		case same || v.Protected && v.State == v1.StateUnknown:
			found = v
		}
	}
	return found
}
