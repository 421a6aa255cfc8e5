package locate

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/control/replicated"
	"ringo/control/user/users"
	"ringo/internal/wait"
)

// recordInterval is how often a node compares its record with its VMs.
const recordInterval = time.Second

// table returns the table with one record per member. A record has a line "NAME VCPUS MEMORY TAG..." for each of
// the member's non-HA VMs. Only that member writes it, so there are no conflicts for clocks to resolve. Space in
// the tables is scarce, so a record holds only what a listing needs.
func (l *Locator) table() replicated.Table { return l.Tables.Table("local-vms") }

// Run keeps this node's record current until ctx ends. It also deletes the records of former members.
func (l *Locator) Run(ctx context.Context) {
	for warned := false; wait.Sleep(ctx, recordInterval); {
		err := l.record()
		if err != nil && !warned {
			l.Node.Log.Warnf("the other nodes cannot list this node's VMs while it is down: %v", err)
		}
		warned = err != nil
	}
}

func (l *Locator) record() error {
	self, members := l.Cluster.Self, l.Cluster.OtherNodes()
	if l.Cluster.Leased() && l.Node.HA.Leads() {
		for node := range l.table().All() {
			if node != self && !slices.Contains(members, node) {
				l.table().DeleteLater(node)
			}
		}
	}
	if len(members) == 0 {
		return nil
	}
	if l.Node.VMs.HasIDs() { // the inventory has taken the record's place
		if _, recorded := l.table().Get(self); recorded && l.Cluster.Leased() {
			l.table().DeleteLater(self)
		}
		return nil
	}
	var text []byte
	for _, v := range l.Node.VMs.Local() {
		if incoming, _ := l.Node.Migrations.Role(v.Name()); !incoming {
			d := v.Latest()
			text = fmt.Appendln(text, d.Name, d.VCPUs, d.Memory, strings.Join(d.Tags, " "))
		}
	}
	if last, _ := l.table().Get(self); bytes.Equal(text, last) {
		return nil
	}
	return l.table().SetLater(self, text)
}

// Recorded returns the non-HA VMs of a member that does not answer. Their state is unknown.
func (l *Locator) Recorded(node string) []v1.VM { return l.recorded(node, l.Cluster.Inventories()) }

// RecordedNames returns the names of the VMs of Recorded.
func (l *Locator) RecordedNames(node string) (names []string) {
	inventory, reported := l.Cluster.Inventories()[node]
	for _, v := range inventory {
		names = append(names, v.Name)
	}
	if !reported {
		for _, v := range l.recorded(node, nil) {
			names = append(names, v.Name)
		}
	}
	return names
}

func (l *Locator) recorded(node string, inventories map[string][]*state.LocalVM) (all []v1.VM) {
	if inventory, reported := inventories[node]; reported {
		for _, v := range inventory {
			all = append(all, outlineOf(node, v))
		}
		return all
	}
	text, _ := l.table().Get(node)
	for line := range strings.Lines(string(text)) {
		var name string
		var vcpus int
		var memory uint64
		if _, err := fmt.Sscan(line, &name, &vcpus, &memory); err == nil {
			all = append(all, outline(name, node, vcpus, memory, strings.Fields(line)[3:]))
		}
	}
	return all
}

// recordedOn returns the other members that are known to have a VM with a name or a selector which the user may see.
func (l *Locator) recordedOn(u users.User, name string) map[string]bool {
	nodes, inventories := map[string]bool{}, l.Cluster.Inventories()
	for _, r := range l.Remote(name) {
		if u.Sees(r.Tags) {
			nodes[r.Node] = true
		}
	}
	isIt := func(v v1.VM) bool { return v.Name == name && u.Sees(v.Definition.Tags) }
	for _, node := range l.Cluster.OtherNodes() {
		if _, reported := inventories[node]; !reported && slices.ContainsFunc(l.recorded(node, nil), isIt) {
			nodes[node] = true
		}
	}
	return nodes
}
