package core

import (
	"cmp"
	"slices"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"ringo/cluster/core/state"
)

const (
	maxVoters = 7
	// voterTimeout is how long a voter may be silent before another node replaces it.
	voterTimeout = 5 * time.Second
	// confChangeInterval is the least time between two changes of the voters.
	confChangeInterval = 5 * tickInterval
)

// voterCount returns how many members should vote. An even number tolerates no more failures than
// one less. Two are only of use with a quorum disk.
func voterCount(members int, tie bool) int {
	switch {
	case members == 2 && tie:
		return 2
	case members%2 == 0:
		members--
	}
	return min(members, maxVoters)
}

// Seats returns how many members vote once all of them are up and have caught up with the log.
func Seats(s *state.State) (seats int) {
	if perSite := siteVotes(s); perSite != nil {
		for _, votes := range perSite {
			seats += votes
		}
		return seats
	}
	members := 0
	for _, m := range s.Members {
		if m.ID != 0 {
			members++
		}
	}
	return voterCount(members, s.Policy.TieBreak)
}

// isVoter reports whether a node votes, in either half of a joint configuration.
func (r *raftState) isVoter(id uint64) bool {
	return slices.Contains(r.conf.GetVoters(), id) || slices.Contains(r.conf.GetVotersOutgoing(), id)
}

// reconcileVoters chooses the voters: live members before silent ones, spread over the sites, and only
// members that have caught up with the log. The others are learners.
func (l *leaderState) reconcileVoters(c *Core) {
	conf := c.conf
	if len(conf.GetVotersOutgoing()) > 0 || c.now < l.lastConfChange+confChangeInterval || !c.quorumDisk.mayChangeVoters(c) {
		return
	}
	status := c.node.Status()
	votes := func(id uint64) bool { return slices.Contains(conf.GetVoters(), id) }
	knows := func(id uint64) bool {
		p, ok := status.Progress[id]
		return ok && p.Match+c.o.Keep/2 >= c.applied && p.Match > 0
	}
	// rank is lowest for the best voters.
	rank := func(id uint64) int {
		p := l.peer(c.nameOf(id))
		gone := c.now-max(p.lastHeard, l.since) > voterTimeout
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
	seats := voterCount(len(members), c.state.Policy.TieBreak)
	if perSite := siteVotes(c.state); perSite != nil {
		seats = spreadVoters(c.state, perSite, members, func(id uint64) bool { return rank(id) < 3 })
		if !l.majorityHeard(c, slices.DeleteFunc(slices.Clone(members[:seats]), func(id uint64) bool { return rank(id) == 4 })) {
			return
		}
	}
	var changes []*raftpb.ConfChangeSingle
	voting := false // whether the set of voters changes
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
		l.disarming, l.disarmed = false, false
	}
	if len(changes) == 0 || voting && !c.quorumDisk.disarm(c) {
		return
	}
	l.lastConfChange = c.now
	_ = c.node.ProposeConfChange(&raftpb.ConfChangeV2{Changes: changes}) // if it is dropped, the next call sees it
}
