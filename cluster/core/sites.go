package core

import (
	"cmp"
	"slices"
	"time"

	"ringo/cluster/core/state"
)

// transferInterval is how long a member must have been heard before the leader hands over to it, and
// the least time between two attempts.
const transferInterval = 5 * time.Second

// siteVotes returns how many members of each site should vote; nil if sites do not decide that. With
// three or more sites none has half of the votes, so any one can be lost. Of two, the first has the
// majority.
func siteVotes(s *state.State) map[string]int {
	sites, size, members := s.Sites(), map[string]int{}, 0
	for _, m := range s.Members {
		if m.ID != 0 {
			size[m.Location()]++
			members++
		}
	}
	most := voterCount(members, s.Policy.TieBreak)
	if sites == nil || most == 2 { // of a pair, the quorum disk picks one
		return nil
	}
	for seats := most; ; seats -= 2 {
		votes, left := map[string]int{}, seats
		for range seats {
			for i, site := range sites {
				if left > 0 && votes[site] < size[site] && (votes[site] < seats/2 || i == 0 && len(sites) == 2) {
					votes[site]++
					left--
				}
			}
		}
		if left == 0 {
			return votes
		}
	}
}

// spreadVoters reorders the candidates for a vote, which come best first, and returns how many of
// them vote. A live member of another site comes before a silent one, until that is back.
func spreadVoters(s *state.State, votes map[string]int, candidates []uint64, live func(id uint64) bool) (seats int) {
	for _, n := range votes {
		seats += n
	}
	later := map[uint64]int{}
	for _, id := range candidates {
		if site := s.Member(id).Location(); live(id) && votes[site] > 0 {
			votes[site]--
		} else {
			later[id] = 1
		}
	}
	slices.SortStableFunc(candidates, func(a, b uint64) int { return cmp.Compare(later[a], later[b]) })
	return seats
}

// majorityHeard reports whether the leader hears a majority of these members. If they became the
// voters without that, the change would never commit.
func (l *leaderState) majorityHeard(c *Core, ids []uint64) bool {
	heard := 0
	for _, id := range ids {
		if p := l.peer(c.nameOf(id)); id == c.id || p.lastHeard != 0 && !p.suspect {
			heard++
		}
	}
	return heard > len(ids)/2
}

// transferLeadership moves the leader to the first site, and away from a witness. So when the link
// between two sites is cut, only one of them hears the leader and keeps its leases. A witness also cannot do
// the leader's work on storage and VMs, such as the backups of those that are off.
//
// The successor wins an ordinary election, and waits for a whole lease before it fails a VM over. So
// no transfer begins while a failover is due, or while a restarted member waits for its old lease to expire.
func (l *leaderState) transferLeadership(c *Core) {
	self := c.state.Members[c.o.Name]
	if self == nil || l.assigning || c.now < max(l.since, l.lastTransfer)+transferInterval || len(c.conf.GetVotersOutgoing()) > 0 {
		return
	}
	sites := c.state.Sites()
	if !self.Witness && (sites == nil || self.Site == sites[0]) {
		return
	}
	var best *state.Member
	for _, name := range c.state.Names() {
		m, p := c.state.Members[name], l.peer(name)
		switch {
		case !p.lost && (p.suspect || l.awaitsRestart(c, p)):
			return
		case m.Witness || !c.isVoter(m.ID) || !slices.Contains(m.Features, state.FeatureSites):
		case p.suspect || c.isAway(name) || c.now < p.recovered+transferInterval || !self.Witness && m.Site != sites[0]:
		case best == nil || slices.Index(sites, m.Site) < slices.Index(sites, best.Site):
			best = m
		}
	}
	if best != nil {
		l.lastTransfer = c.now
		c.node.TransferLeader(best.ID)
	}
}

// campaignDelay lets the nodes stand for election before a witness does.
func (c *Core) campaignDelay() time.Duration {
	if c.state != nil && c.state.Members[c.o.Name] != nil && c.state.Members[c.o.Name].Witness {
		return electionTicks * tickInterval
	}
	return 0
}

// CriticalSite returns the site whose loss leaves these voters without a quorum; "" if there is none.
func CriticalSite(s *state.State, voters []string) string {
	if s.Policy.TieBreak && len(voters) == 2 {
		return ""
	}
	votes := map[string]int{}
	for _, name := range voters {
		if m := s.Members[name]; m != nil {
			votes[m.Location()]++
		}
	}
	for _, site := range s.Sites() {
		if 2*votes[site] >= len(voters) {
			return site
		}
	}
	return ""
}
