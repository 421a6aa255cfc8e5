package core

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"
)

const (
	maxVoters = 7
	// given is how long a voter may be silent until another node votes in its place.
	given = 5 * time.Second
	// pace is between two changes of the voters.
	pace = 5 * beat
)

// voters is how many members should vote. An even number would not outlive more losses
// than one less. Two are only of use when they have a record to break the tie.
func voters(members int, tie bool) int {
	switch {
	case members == 2 && tie:
		return 2
	case members%2 == 0:
		members--
	}
	return min(members, maxVoters)
}

// configured reports whether a node votes, in either half of a joint configuration.
func (c *Core) configured(id uint64) bool {
	return slices.Contains(c.conf.GetVoters(), id) || slices.Contains(c.conf.GetVotersOutgoing(), id)
}

// reform lets the right members vote: those that are heard rather than those that are
// not, and only those that know the log. The others learn it.
func (l *lead) reform(c *Core) {
	conf := c.conf
	if len(conf.GetVotersOutgoing()) > 0 || c.now < l.reformed+pace || !c.reformable() {
		return
	}
	status := c.node.Status()
	votes := func(id uint64) bool { return slices.Contains(conf.GetVoters(), id) }
	knows := func(id uint64) bool {
		p, ok := status.Progress[id]
		return ok && p.Match+c.o.Keep/2 >= c.applied && p.Match > 0
	}
	// rank is low for those that should vote.
	rank := func(id uint64) int {
		p := l.peer(c.nameOf(id))
		gone := c.now-max(p.heard, l.since) > given
		switch {
		case id == c.id:
			return 0
		case votes(id) && !gone:
			return 1
		case !votes(id) && !gone && !p.suspect && knows(id):
			return 2
		case votes(id):
			return 3
		}
		return 4
	}
	var members []uint64
	for _, m := range c.state.Members {
		if m.ID != 0 {
			members = append(members, m.ID)
		}
	}
	slices.SortFunc(members, func(a, b uint64) int { return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a, b)) })
	if len(members) == 0 || rank(members[0]) == 4 {
		return // a leader that leaves stays until another member can vote
	}
	seats := voters(len(members), c.state.Policy.TieBreak)
	var changes []*raftpb.ConfChangeSingle
	voting := false // whether others will vote
	change := func(t raftpb.ConfChangeType, id uint64) {
		voting = voting || votes(id) || t == raftpb.ConfChangeAddNode
		changes = append(changes, &raftpb.ConfChangeSingle{Type: t.Enum(), NodeId: new(id)})
	}
	for i, id := range members {
		known := votes(id) || slices.Contains(conf.GetLearners(), id)
		switch vote := i < seats && rank(id) < 4; {
		case vote && !votes(id):
			change(raftpb.ConfChangeAddNode, id)
		case !vote && (votes(id) || !known):
			change(raftpb.ConfChangeAddLearnerNode, id)
		}
	}
	for _, id := range slices.Concat(conf.GetVoters(), conf.GetLearners()) {
		if !slices.Contains(members, id) {
			change(raftpb.ConfChangeRemoveNode, id)
		}
	}
	if !voting {
		l.closing, l.closed = false, false
	}
	if len(changes) == 0 || voting && !c.closeTie() {
		return
	}
	l.reformed = c.now
	_ = c.node.ProposeConfChange(&raftpb.ConfChangeV2{Changes: changes}) // if it is dropped, the next call sees it
}
