package sim

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/testkit/tier"
)

// siteLimit is the time within which VMs run again after the loss of a site.
const siteLimit = 10 * time.Second

var roundTrips = []time.Duration{5 * time.Millisecond, 150 * time.Millisecond}

// sited is a cluster with a node for each letter, which is its site. The first site is preferred, w
// is a witness, and the VMs prefer the sites a and b in turn.
func sited(layout string, roundTrip time.Duration) Options {
	o := cluster(0)
	o.Nodes = len(layout)
	o.VMs = 4
	o.Keep = 20
	o.RoundTrip = roundTrip
	o.Sites, o.Witness = strings.Split(layout, ""), strings.HasSuffix(layout, "w")
	o.Prepare = func(s *state.State) {
		for i := range o.VMs {
			s.VMs[fmt.Sprint("vm", i)].Site = "ab"[i%2:][:1]
		}
	}
	return o
}

// votes spells the sites of the voters; "" while they change.
func (s *Sim) votes() string {
	l := s.leader()
	if l == nil {
		return ""
	}
	ids, joint := l.core.Voters()
	var sites []string
	for _, id := range ids {
		if m := l.core.State().Member(id); m != nil && !joint {
			sites = append(sites, m.Site)
		}
	}
	slices.Sort(sites)
	return strings.Join(sites, "")
}

// settle waits until the votes are these, the preferred site leads and all VMs run.
func (s *Sim) settle(t *testing.T, votes string) {
	t.Helper()
	settled := func() bool { return s.votes() == votes && s.leader().site() == s.Sites[0] && s.allRun() }
	for calm := false; !calm; calm = settled() {
		require.True(t, s.run(time.Minute, settled), "votes %q, error %v", s.votes(), s.failed)
		s.run(2*time.Second, nil)
	}
	require.NoError(t, s.failed)
}

func (s *Sim) inSite(site string, do func(*node)) {
	for _, n := range s.nodes {
		if n.site() == site {
			do(n)
		}
	}
}

func TestVotesOfSites(t *testing.T) {
	for layout, votes := range map[string]string{
		"abw": "abw", "aabbw": "aabbw", "aaabbw": "aabbw", "aaaabw": "abw", "aaaaabbbbw": "aaabbbw", "aaabbc": "aabbc",
		"bbaa": "abb", "aaabbb": "aaabb", "aabbbbb": "aab", "abb": "a", "aaaab": "aaaab",
	} {
		t.Run(layout, func(t *testing.T) {
			s := New(1, sited(layout, roundTrips[0]))
			s.settle(t, votes)
			var voters []string
			ids, _ := s.leader().core.Voters()
			for _, id := range ids {
				voters = append(voters, s.newest().Member(id).Name)
			}
			critical := layout[:1]
			if strings.ContainsAny(layout, "cw") {
				critical = ""
			}
			require.Equal(t, critical, core.CriticalSite(s.newest(), voters))
		})
	}
}

// lose cuts the power of a site.
func lose(site string) func(*Sim) { return func(s *Sim) { s.inSite(site, (*node).crash) } }

// cutSites cuts the link between the sites a and b.
func cutSites(s *Sim) {
	s.net.cut = map[[2]string]bool{}
	s.inSite("a", func(a *node) {
		s.inSite("b", func(b *node) { s.net.cut[[2]string{a.name, b.name}], s.net.cut[[2]string{b.name, a.name}] = true, true })
	})
}

// TestTwoSitesAlone: without a witness the preferred site has the majority, and the other cannot go on alone.
func TestTwoSitesAlone(t *testing.T) {
	for _, roundTrip := range roundTrips {
		for seed := range tier.Pick[uint64](1, 20, 300) {
			two := func() *Sim { return New(seed, sited("aabb", roundTrip)) }
			siteFault(t, two(), "aab", lose("b"), "a")
			siteFault(t, two(), "aab", cutSites, "a")

			s := two()
			s.settle(t, "aab")
			lose("a")(s)
			s.run(2*siteLimit, nil)
			s.inSite("b", func(n *node) {
				require.False(t, slices.ContainsFunc(slices.Collect(maps.Values(n.guests)), n.running), "%s runs a VM without quorum", n.name)
			})
			s.inSite("a", (*node).start)
			s.settle(t, "aab")
		}
	}
}

// TestSiteFaults loses a site, the witness or the link, and then gets it back.
func TestSiteFaults(t *testing.T) {
	faults := map[string]struct {
		do       func(*Sim)
		survivor string // the only site that runs VMs afterwards
	}{
		"preferred site": {lose("a"), "b"},
		"other site":     {lose("b"), "a"},
		"witness":        {lose("w"), ""},
		"link":           {cutSites, "a"},
	}
	for _, roundTrip := range roundTrips {
		for _, name := range slices.Sorted(maps.Keys(faults)) {
			t.Run(fmt.Sprint(name, " at ", roundTrip), func(t *testing.T) {
				var times []time.Duration
				for seed := range tier.Pick[uint64](3, 40, 3000) {
					c := []struct{ layout, votes string }{{"abw", "abw"}, {"aabbw", "aabbw"}, {"aaabbbbw", "aaabbbw"}, {"aaaabbw", "aabbw"}}[(seed+1)%4]
					times = append(times, siteFault(t, New(seed, sited(c.layout, roundTrip)), c.votes, faults[name].do, faults[name].survivor))
				}
				slices.Sort(times)
				t.Logf("VMs run again after %v (median), %v (most)", times[len(times)/2].Round(time.Millisecond), times[len(times)-1].Round(time.Millisecond))
			})
		}
	}
}

// siteFault returns how long it took until all VMs ran in the surviving site.
func siteFault(t *testing.T, s *Sim, votes string, fault func(*Sim), survivor string) time.Duration {
	s.settle(t, votes)
	s.run(s.between(0, time.Second), nil)
	for i := range s.VMs { // as a balance would; at first they have gone to whichever site was up
		v := s.newest().VMs[s.check.name(i)]
		for to := s.nodes[slices.Index(s.Sites, v.Site)]; s.find(v.Owner).site() != v.Site; v = s.newest().VMs[v.Name] {
			s.handOver(s.find(v.Owner), v.Name, to)
			s.run(2*time.Second, nil)
		}
	}
	recovered := func() bool {
		return s.allRun() && !slices.ContainsFunc(s.nodes, func(n *node) bool {
			return survivor != "" && n.site() != survivor && slices.ContainsFunc(slices.Collect(maps.Values(n.guests)), n.running)
		})
	}
	from, took := s.now, time.Duration(0)
	fault(s)
	s.run(2*siteLimit, func() bool {
		if !recovered() {
			took = s.now - from
		}
		return false
	})
	require.NoError(t, s.failed)
	require.Less(t, took, siteLimit, "%s does not run", s.notRunning())
	require.NotEqual(t, "w", s.leader().site())

	s.net.cut = nil
	for _, n := range s.nodes {
		if !n.up {
			n.start()
		}
	}
	require.False(t, s.run(12*time.Second, func() bool { return !s.allRun() }), "the return has stopped %s", s.notRunning())
	s.settle(t, votes)
	s.check.end()
	require.NoError(t, s.failed)
	require.NoError(t, linearizable(s.check.History))
	return took
}

// TestWitnessHandsOver makes the witness the leader, by restarting both nodes while their link is cut.
func TestWitnessHandsOver(t *testing.T) {
	for name, sites := range map[string][]string{"with sites": {"a", "b", "w"}, "without": nil} {
		t.Run(name, func(t *testing.T) {
			o := sited("abw", roundTrips[0])
			o.Sites = sites
			s := New(1, o)
			require.True(t, s.run(healLimit, s.allRun))
			s.net.cut = map[[2]string]bool{{"node1", "node2"}: true, {"node2", "node1"}: true}
			for s.leader() != s.nodes[2] {
				require.Less(t, s.now, time.Hour)
				s.nodes[0].crash()
				s.nodes[1].crash()
				s.nodes[0].start()
				s.nodes[1].start()
				s.run(2*time.Second, nil)
			}
			s.run(20*time.Second, nil)
			require.True(t, s.leader() == s.nodes[0], "the first node leads")
			require.False(t, s.nodes[1].core.Leased())
			require.Empty(t, s.notRunning())
			require.NoError(t, s.failed)
		})
	}
}

// TestTransferWaitsForRestart: a node restarts shortly before the witness would hand over. A new leader
// would wait a second time for the lease of the node's earlier start.
func TestTransferWaitsForRestart(t *testing.T) {
	s := New(1, Options{Nodes: 3, Witness: true, VMs: 1})
	require.True(t, s.run(healLimit, s.allRun))
	witness := s.nodes[2]
	for s.leader() != witness {
		require.Less(t, s.now, time.Hour)
		s.net.cut = map[[2]string]bool{{"node1", "node2"}: true, {"node2", "node1"}: true}
		for _, n := range s.nodes[:2] {
			n.stall(2 * time.Second)
		}
		s.run(1900*time.Millisecond, nil)
		s.run(time.Second, func() bool { return s.leader() == witness })
	}
	s.net.cut = nil
	s.run(2500*time.Millisecond, nil)
	require.True(t, s.leader() == witness && s.allRun())
	owner := s.find(s.newest().VMs["vm0"].Owner)
	owner.crash()
	owner.start()
	require.True(t, s.run(4*time.Second, s.allRun), "the VM runs again after one lease")
	require.True(t, s.run(healLimit, func() bool { return s.leader() != nil && s.leader() != witness }), "the witness hands over afterwards")
	require.NoError(t, s.failed)
}

// TestSiteSeeds runs the random faults of TestSeeds on clusters with sites.
func TestSiteSeeds(t *testing.T) {
	layouts := []string{"abw", "aabbw", "bbaaaw", "aabb", "abb"}
	for seed := range tier.Pick[uint64](30, 600, 100_000) {
		layout := layouts[seed/2%uint64(len(layouts))]
		s := New(seed, sited(layout, roundTrips[seed%2]))
		s.run(s.between(0, 10*time.Second), nil)
		s.faults(s.between(5*time.Second, 20*time.Second))
		require.True(t, s.run(healLimit, s.allRun), "seed %d: %s does not run; %v", seed, s.notRunning(), s.failed)
		s.settle(t, map[string]string{"abw": "abw", "aabbw": "aabbw", "bbaaaw": "aabbw", "aabb": "aab", "abb": "a"}[layout])
		s.run(failoverLimit, func() bool { return s.leader() != nil && s.leader().core.Applied() >= s.check.last })
		s.check.end()
		require.NoError(t, s.failed, "seed %d", seed)
		require.NoError(t, linearizable(s.check.History), "seed %d", seed)
	}
}
