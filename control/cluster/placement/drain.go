package placement

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/advice"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
	"ringo/control/cluster/overview"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/node/load"
	"ringo/control/replicated"
	"ringo/control/user/users"
	"ringo/control/vm/locate"
	"ringo/control/vm/migrations"
	"ringo/node"
	"ringo/node/migration"
	"ringo/node/vm"
)

// Drainer migrates this node's VMs away, and later brings them back.
type Drainer struct {
	Node       *node.Node
	Cluster    *peers.Cluster
	Migrations *migrations.Manager
	Overview   *overview.Collector
	Locator    *locate.Locator
	Drained    replicated.Table // for each node, where its VMs have gone
}

// Progress is told which VM migrates, and how many of its bytes have been sent. A task is one.
type Progress interface {
	SetStep(text string, total uint64)
	Progress(done, total uint64)
}

// beginVM announces VM number i of n, which counts from 0.
func beginVM(p Progress, name string, i, n int) {
	p.SetStep(fmt.Sprintf("VM %s, %d of %d", name, i+1, n), 0)
}

// Drain migrates this node's VMs to the nodes on which the cluster would start them. The report lists the VMs that
// moved, and the VMs that the request left out. The error lists each VM that could not move, with the reason.
func (m *Drainer) Drain(ctx context.Context, u users.User, d v1.Drain, progress Progress) (report string, err error) {
	if !d.Check {
		if err := m.Node.VMs.AwaitPostCopy(ctx); err != nil {
			return "", err
		}
	}
	m.Overview.Invalidate()
	c, err := m.Overview.Get(ctx, u)
	if err != nil {
		return "", nil // the node is in no cluster
	}
	known, err := m.Cluster.HAVMs()
	if err != nil {
		return "", err
	}
	leaving, lines := m.choose(d)
	nodes, vms, drained := drainTargets(&c, known), m.evacuees(&c, known, leaving), m.drained()
	var stay []error
	for i, v := range vms {
		name, selector := v.vm.Name(), v.vm.Ref().Selector()
		beginVM(progress, name, i, len(vms))
		k, following := m.Cluster.Member.VM(selector), companions(v.need, vms[i+1:])
		migrate := func(to string) error {
			err := m.Migrations.Migrate(ctx, u, v.vm, "", migration.Options{To: to, Check: d.Check, KeepStored: true, Progress: progress.Progress})
			if err == nil && d.Check {
				lines = append(lines, name+": can migrate to "+to)
			} else if err == nil {
				lines = append(lines, name+": migrated to "+to)
				drained[selector] = recordOf(&c, selector, v.vm.Latest(), to)
				m.setDrained(drained)
			}
			if err == nil && v.vm.IsHA() && k.SecondaryOn(to).ID != 0 && len(k.Secondaries) == 1 {
				lines = append(lines, "warning: "+name+" is not protected after that, since no third node can take it")
			}
			return err
		}
		var err error
		if v.vm.IsHA() && k != nil && len(k.Secondaries) > 0 && len(nodes) > 0 {
			err = placePrimary(ctx, &c, k, nodes, v.need, following, migrate)
		} else {
			err = placeOn(ctx, nodes, v.need, following, migrate)
		}
		if err != nil {
			stay = append(stay, errors.New(advice.Append(name+": "+err.Error(), advice.Find(err))))
		}
	}
	moved, err := m.moveSecondaries(ctx, d.Check)
	lines = append(lines, moved...)
	if err != nil {
		stay = append(stay, err)
	}
	if len(stay) > 0 {
		err = errcode.Conflict.New(errors.Join(stay...).Error(), "fix that, or stop these VMs")
	}
	return strings.Join(lines, "\n"), err
}

// choose returns the VMs that a drain should move, and lines for the report that list the running and stopped VMs
// which stay.
func (m *Drainer) choose(d v1.Drain) (leaving []*vm.VM, lines []string) {
	var on, off []string
	for _, v := range m.Node.VMs.List() {
		switch isOn := vm.IsOn(v.Machine().State()); {
		case v.IsHA(), !d.HAOnly && (isOn || d.Stopped):
			leaving = append(leaving, v)
		case isOn:
			on = append(on, v.Name())
		default:
			off = append(off, v.Name())
		}
	}
	if len(on) > 0 {
		lines = append(lines, "still running here, without HA: "+strings.Join(on, ", "))
	}
	if len(off) > 0 {
		lines = append(lines, "off, and staying here: "+strings.Join(off, ", "))
	}
	return leaving, lines
}

// drainTargets are the other members that are fully up: they answer, hold a lease, and are not in
// maintenance mode.
func drainTargets(c *v1.Cluster, known map[string]state.VM) []*place.Node {
	return slices.DeleteFunc(newPlacement(c, known).nodes, func(n *place.Node) bool {
		return n.Name == c.Self || slices.ContainsFunc(c.Members, func(m v1.Member) bool { return m.Name == n.Name && m.Health.NotReady })
	})
}

// evacuee is a VM that has to leave this node.
type evacuee struct {
	vm   *vm.VM
	need *place.VM
}

// evacuees returns the leaving VMs in the order of place.Choose: by descending priority, and then by descending
// size.
func (m *Drainer) evacuees(c *v1.Cluster, known map[string]state.VM, leaving []*vm.VM) (all []evacuee) {
	average := map[string]float64{}
	for _, v := range c.VMs {
		if v.Node == c.Self {
			average[v.Name] = v.Usual
		}
	}
	var hosts map[string][]string
	if pools := m.Node.Pools.Cluster(); pools != nil {
		hosts = pools.State().Hosts()
	}
	for _, v := range leaving {
		k := state.VM{Volumes: v.Definition().Volumes()}
		if v.IsHA() {
			k = known[v.Name()]
		}
		need := &place.VM{Name: v.Name(), CPUs: milliCPUs(average[v.Name()]), Near: k.Near(hosts)}
		setRules(need, &k)
		if v.IsHA() || vm.IsOn(v.Machine().State()) {
			need.Memory = v.Definition().TotalMemory()
			need.Claim = vm.CPUClaimOf(v.Definition())
		}
		setDynamic(need, load.DynamicMemory(v), &k)
		all = append(all, evacuee{v, need})
	}
	slices.SortStableFunc(all, func(a, b evacuee) int {
		return cmp.Or(cmp.Compare(b.need.Priority, a.need.Priority), cmp.Compare(b.need.Memory, a.need.Memory))
	})
	return all
}

// companions returns the VMs of v's affinity group.
func companions(v *place.VM, among []evacuee) (all []*place.VM) {
	for _, e := range among {
		if v.Affinity != "" && e.need.Affinity == v.Affinity {
			all = append(all, e.need)
		}
	}
	return all
}

// placeOn tries nodes, the best one first, until migrate succeeds, and adds the VM to that node. The best has
// room for the VMs that will follow it. Nodes without room come last, so that their precheck says what is missing.
func placeOn(ctx context.Context, nodes []*place.Node, v *place.VM, following []*place.VM, migrate func(to string) error) error {
	left := slices.DeleteFunc(slices.Clone(nodes), func(n *place.Node) bool { return len(v.Nodes) > 0 && !slices.Contains(v.Nodes, n.Name) })
	if len(left) == 0 && len(nodes) > 0 {
		return errors.New("it may run only on " + strings.Join(v.Nodes, ", ") + ", of which no other answers and takes VMs")
	}
	if len(left) == 0 {
		return errors.New("no other node of the cluster answers and takes VMs")
	}
	var failed []error
	for len(left) > 0 {
		var trial []*place.Node // Choose changes them
		for _, n := range left {
			trial = append(trial, n.Clone())
		}
		best := place.Choose(trial, append([]*place.VM{v}, following...))[v.Name]
		i := max(0, slices.IndexFunc(left, func(n *place.Node) bool { return n.Name == best }))
		err := migrate(left[i].Name)
		if err == nil {
			left[i].Add(v)
			return nil
		}
		if ctx.Err() != nil {
			return ctx.Err()
		}
		failed = append(failed, fmt.Errorf("to %s: %s", left[i].Name, fault.SummaryWithAdvice(err)))
		left = slices.Delete(left, i, i+1)
	}
	return errors.Join(failed...)
}
