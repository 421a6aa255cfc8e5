package member

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
	"ringo/internal/release"
	"ringo/node"
)

const (
	// absenceTimeout is how long a live restart waits for the leader's consent.
	absenceTimeout = 10 * time.Second
	// dialTime is how long a member may take to accept a connection, before it counts as silent.
	dialTime = time.Second
)

var _ node.LiveCluster = (*session)(nil)

// predecessors returns the starts that have handed their VMs on. Below level 0.5 a member might not know what follows from
// that, so the cluster is not told.
func (m *Member) predecessors() []uint64 {
	if m.level() < release.Level05 {
		return nil
	}
	return m.c.Node.Predecessors()
}

// Obstacles implements node.LiveCluster.
func (s *session) Obstacles() (all []node.Obstacle) {
	add := func(kind, text string) { all = append(all, node.Obstacle{Kind: kind, Text: text}) }
	if s.m.level() < release.Level05 {
		add("cluster", "its cluster is not finalized at release 0.5")
	}
	type view struct {
		leased, shutsDown, suspended bool
		members                      int
		voters                       []string
	}
	v, err := agent.Read(s.agent, func(v agent.View) view {
		return view{v.Leased, v.Policy.Shutdown != nil, v.Suspension.Active(), len(v.Members), slices.Clone(v.Voters)}
	})
	switch {
	case err != nil || !v.leased:
		add("quorum", "it has no lease from its cluster")
	case v.shutsDown:
		add("busy", "its cluster is shutting down, or waits for its nodes")
	case v.members > 1 && !v.suspended:
		if why := s.whyVoteIsNeeded(v.voters); why != "" {
			add("quorum", why)
		}
	}
	return all
}

// whyVoteIsNeeded returns "" if a majority of the voters answers while this node is away.
func (s *session) whyVoteIsNeeded(voters []string) string {
	others := slices.DeleteFunc(slices.Clone(voters), func(name string) bool { return name == s.m.Self() })
	silent := slices.DeleteFunc(slices.Clone(others), s.hears)
	switch {
	case 2*(len(others)-len(silent)) > len(voters):
		return ""
	case len(silent) > 0:
		return "the cluster needs its vote while there is no answer from " + strings.Join(silent, ", ")
	}
	return "the cluster needs its vote; add a witness, or suspend HA for the restart"
}

func (s *session) hears(member string) bool {
	if s.heartbeats == nil { // followers have no connection to each other then
		s.links.Connect(member)
		for end := time.Now().Add(dialTime); !s.links.Reaches(member) && time.Now().Before(end); {
			time.Sleep(dialTime / 100)
		}
		return s.links.Reaches(member)
	}
	return slices.ContainsFunc(s.heartbeats.Links(), func(l heartbeat.Link) bool { return l.Peer == member && l.State == heartbeat.Up })
}

// AskForAbsence implements node.LiveCluster.
func (s *session) AskForAbsence(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, absenceTimeout)
	defer cancel()
	if err := s.agent.AskForAbsence(ctx); err != nil {
		return fmt.Errorf("the cluster's leader has not consented to the restart: %w", err)
	}
	return nil
}

// CancelAbsence implements node.LiveCluster.
func (s *session) CancelAbsence() { s.agent.CancelAbsence() }

// Start implements node.LiveCluster.
func (s *session) Start() (id uint64, hasHadLease bool) { return s.agent.Boot(), s.agent.HasHadLease() }

// AwaitLease implements vm.Cluster.
func (s *session) AwaitLease(ctx context.Context) error {
	return s.agent.Await(ctx, func(v agent.View) bool { return v.Leased })
}

// EpochOf implements vm.Cluster.
func (s *session) EpochOf(key string) uint64 {
	epoch, _ := s.host.lease(key)
	return epoch
}
