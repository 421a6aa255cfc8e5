package locate

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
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

// Recorded returns the non-HA VMs in a member's record. Their state is unknown.
func (l *Locator) Recorded(node string) (all []v1.VM) {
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

// recordedOn returns the other members whose records list a VM with this name that the user may see.
func (l *Locator) recordedOn(u users.User, name string) map[string]bool {
	nodes := map[string]bool{}
	for _, node := range l.Cluster.OtherNodes() {
		if slices.ContainsFunc(l.Recorded(node), func(v v1.VM) bool { return v.Name == name && u.Sees(v.Definition.Tags) }) {
			nodes[node] = true
		}
	}
	return nodes
}
