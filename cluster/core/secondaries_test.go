package core

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
)

// pairs is a scheduler with the nodes a, b and c of 4 GiB, and the fault-tolerant VM db of 2 GiB on a.
type pairs struct {
	*state.State
	t    *testing.T
	q    secondaryScheduler
	db   *state.VM
	now  Time
	down []string
}

func newPairs(t *testing.T) *pairs {
	p := &pairs{t: t, State: state.New(state.Member{Name: "witness", Witness: true, Boot: 1, Memory: 1 << 40})}
	for _, name := range []string{"a", "b", "c"} {
		p.Members[name] = &state.Member{Name: name, Boot: 1, Memory: 4 << 30, CPUs: 4}
	}
	p.db = p.run("db", "a", 2)
	p.db.FaultTolerant = true
	return p
}

func (p *pairs) run(name, node string, gib uint64) *state.VM {
	p.VMs[name] = &state.VM{Name: name, Owner: node, On: true, Memory: gib << 30}
	return p.VMs[name]
}

func (p *pairs) up(node string) bool { return !slices.Contains(p.down, node) }

func (p *pairs) apply(c state.SecondaryChange) {
	_, err := p.Apply(&state.Change{Secondary: &c}, 1)
	require.NoError(p.t, err)
}

func (p *pairs) report(op state.SecondaryOp, node, why string) {
	p.apply(state.SecondaryChange{Op: op, VM: "db", Epoch: p.db.Epoch, ID: p.db.SecondaryOn(node).ID, Why: why})
}

// round runs the scheduler, and checks the nodes of db's secondaries.
func (p *pairs) round(want string) {
	p.t.Helper()
	for _, c := range p.q.plan(p.State, faultTolerantVMs(p.State), p.up, p.now) {
		p.apply(c)
	}
	var nodes []string
	for _, x := range p.db.Secondaries {
		nodes = append(nodes, x.Node)
	}
	require.Equal(p.t, want, strings.Join(nodes, " "))
}

func (p *pairs) sites(a, b, c, secondary string) {
	p.Members["a"].Site = a
	p.Members["b"].Site = b
	p.Members["c"].Site = c
	p.db.SecondarySite = secondary
}

func TestTheChoiceOfASecondary(t *testing.T) {
	for i, c := range []struct {
		node, why string
		change    func(*pairs)
	}{
		{"b", "", func(*pairs) {}},
		{"c", "", func(p *pairs) { p.run("web", "b", 1) }},
		{"c", "", func(p *pairs) { p.db.Nodes = []string{"a", "c"} }},
		{"c", "", func(p *pairs) { p.run("db2", "b", 0).AntiAffinity, p.db.AntiAffinity = "x", "x" }},
		{"c", "", func(p *pairs) { p.sites("east", "west", "east", "") }},
		{"c", "", func(p *pairs) { p.sites("east", "east", "west", "west") }},
		{"c", "", func(p *pairs) { p.sites("west", "west", "east", "west") }},
		{"", "secondary-site allows", func(p *pairs) { p.sites("east", "west", "west", "") }},
		{"", "strict nodes", func(p *pairs) { p.db.Nodes = []string{"a"} }},
		{"", "no other node is up", func(p *pairs) { p.down, p.Members["c"].Maintenance = []string{"b"}, true }},
		{"", "has left is 1024 MiB on c", func(p *pairs) {
			p.down = []string{"b"}
			p.run("fails-over", "b", 3)
		}},
		{"", "has left is 1024 MiB", func(p *pairs) { p.run("other", "b", 3).Secondaries = []state.Secondary{{ID: 9, Node: "c"}} }},
	} {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			p := newPairs(t)
			c.change(p)
			change, why := PlanSecondary(p.State, p.db, p.up, "", nil)
			require.Equal(t, c.node, change.Node)
			require.Contains(t, why, c.why)
			p.round(c.node)
			p.round(c.node)
		})
	}
}

// A drain and the leader propose independently. If they chose differently, the VM would lose both secondaries.
func TestADrainDropsTheSameSecondaryAsTheLeader(t *testing.T) {
	for _, leaving := range []string{"b", "c"} {
		p := newPairs(t)
		p.db.Secondaries = []state.Secondary{{ID: 1, Node: "b", Protected: true}, {ID: 2, Node: "c", Protected: true}}
		byDrain, _ := PlanSecondary(p.State, p.db, p.up, leaving, nil)
		require.Equal(t, state.DropSecondary, byDrain.Op)
		require.Equal(t, p.q.plan(p.State, faultTolerantVMs(p.State), p.up, p.now), []state.SecondaryChange{byDrain}, "%s is drained", leaving)
	}
}

func TestSecondariesGetRoomByPriority(t *testing.T) {
	p := newPairs(t)
	p.down, p.Members["b"].Memory = []string{"c"}, 3<<30
	web := p.run("web", "a", 2)
	web.FaultTolerant, web.Priority = true, 1
	p.round("")
	require.Len(t, web.Secondaries, 1)
}

func TestFailedSecondariesBackOff(t *testing.T) {
	p := newPairs(t)
	p.round("b")
	p.report(state.DropSecondary, "b", "no such network")
	p.round("c")
	p.report(state.DropSecondary, "c", "too slow")
	for i, node := range []string{"b", "c", "b"} {
		p.round("")
		p.now += 2*time.Second<<i - 1
		p.round("")
		p.now++
		p.round(node)
		p.report(state.DropSecondary, node, "again")
	}
	p.round("")
	p.q.applied(&state.Change{Register: &state.Register{Name: "b"}})
	p.round("b")
}

func TestTheNodeOfTheLostPrimaryComesLast(t *testing.T) {
	p := newPairs(t)
	p.round("b")
	p.report(state.MarkProtected, "b", "")
	p.report(state.Promote, "b", "")
	p.round("c")
}

func TestASecondaryStaysUntilTheNextIsProtected(t *testing.T) {
	p := newPairs(t)
	p.round("b")
	p.report(state.MarkProtected, "b", "")
	p.Members["b"].Maintenance, p.down = true, []string{"c"}
	p.round("b")
	p.down = nil
	p.round("b c")
	p.round("b c")
	p.report(state.MarkProtected, "c", "")
	p.apply(state.SecondaryChange{Op: state.RequestSwitchover, VM: "db", Node: "c"})
	p.round("b c")
	p.report(state.CancelSwitchover, "c", "")
	p.round("c")
}

func TestFailoverCapacityCountsASecondaryOnce(t *testing.T) {
	for _, stage := range []string{"starting", "running", "protected"} {
		p := newPairs(t)
		p.down = []string{"c"}
		p.db.Memory = 3 << 30
		switch stage {
		case "starting":
			p.db.Owner = ""
		case "protected":
			p.round("b")
		}
		require.Empty(t, CapacityOf(p.State, p.up, nil).Shortfalls(), stage)
		p.down = nil
		require.Contains(t, CapacityOf(p.State, p.up, p.run("web", "c", 2)).Shortfalls().String(), "node c, the HA VM web would find no node", stage)
	}
}
