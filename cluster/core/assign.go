package core

import (
	"cmp"
	"maps"
	"slices"

	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
)

// assign gives nodes to VMs that shall run and have none, and to those of lost nodes.
// All of them are one entry of the log.
func (l *lead) assign(c *Core) {
	if l.assigning {
		return
	}
	var homeless []*state.VM
	var moves []state.Move
	for _, v := range c.state.VMs {
		lost := v.Owner != "" && l.peers[v.Owner] != nil && l.peers[v.Owner].lost
		switch {
		case v.On && (v.Owner == "" || lost):
			homeless = append(homeless, v)
		case lost:
			moves = append(moves, state.Move{VM: v.Name, Epoch: v.Epoch})
		}
	}
	slices.SortFunc(homeless, func(a, b *state.VM) int { return cmp.Compare(a.Name, b.Name) })
	if len(homeless) > 0 {
		moves = append(moves, l.place(c, homeless)...)
	}
	if len(moves) == 0 {
		return
	}
	slices.SortFunc(moves, func(a, b state.Move) int { return cmp.Compare(a.VM, b.VM) })
	if c.node.Propose((&state.Change{Assign: &state.Assign{Term: l.term, Moves: moves}}).Encode()) != nil {
		return
	}
	l.assigning = true
	for _, m := range moves {
		l.losers[c.state.VMs[m.VM].Owner] = true
	}
}

// place chooses nodes. A VM for which there is no room stays with its owner, which lets
// it go on if it comes back.
func (l *lead) place(c *Core, vms []*state.VM) []state.Move {
	nodes, byName := l.nodes(c)
	if len(nodes) == 0 {
		return nil
	}
	for _, v := range c.state.VMs {
		if n := byName[v.Owner]; n != nil {
			n.Add(need(v))
		}
	}
	var needs []*place.VM
	for _, v := range vms {
		n := need(v)
		if r := l.refusals[v.Name]; r != nil {
			n.Turns = r.turns
		}
		if l.waits(c, v.Name) {
			// Room on a node that could not have it is for others until then.
			n.Nodes = slices.DeleteFunc(slices.Sorted(maps.Keys(byName)), func(name string) bool {
				return v.Refused[name] != "" || len(v.Nodes) > 0 && !slices.Contains(v.Nodes, name)
			})
			if len(n.Nodes) == 0 {
				continue
			}
		}
		needs = append(needs, n)
	}
	chosen := place.Choose(nodes, needs)
	var moves []state.Move
	for _, v := range vms {
		to, ok := chosen[v.Name]
		if ok {
			moves = append(moves, state.Move{VM: v.Name, Epoch: v.Epoch, To: to})
		}
		if ok == l.noRoom[v.Name] {
			if l.noRoom[v.Name] = !ok; !ok {
				why := Missing(c.state, v, func(name string) bool { return byName[name] != nil })
				c.notice(Notice{Kind: NoRoom, VM: v.Name, Text: "has no node: " + cmp.Or(why, "others come first")})
			}
		}
	}
	return moves
}

// nodes are those that take VMs at this moment.
func (l *lead) nodes(c *Core) ([]*place.Node, map[string]*place.Node) {
	var nodes []*place.Node
	byName := map[string]*place.Node{}
	for _, name := range c.state.Names() {
		m, p := c.state.Members[name], l.peer(name)
		if m.Witness || m.Away || m.Boot == 0 || p.heard == 0 || p.suspect || p.entering || p.granted <= l.since {
			continue
		}
		n := &place.Node{Name: name, Memory: m.Memory, CPUs: m.CPUs}
		nodes, byName[name] = append(nodes, n), n
	}
	return nodes, byName
}

func need(v *state.VM) *place.VM {
	return &place.VM{Name: v.Name, Memory: v.Memory, CPUs: v.CPUs, Priority: v.Priority, Apart: v.Apart, Nodes: v.Nodes, Last: v.Owner, Refused: v.Refused}
}
