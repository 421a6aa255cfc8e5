package member

import (
	"fmt"
	"slices"
	"time"

	"ringo/api/advice"
	"ringo/api/errcode/remedy"
	"ringo/internal/locked"
	"ringo/node/health"
)

// graceTime is how long the node may lack a lease, or the quorum disk be unarmed, before that
// is a problem. Both happen for a moment whenever a node starts.
const graceTime = 20 * time.Second

// Problems lists the faults of this node's membership, such as a lost quorum.
func (m *Member) Problems() (all []health.Problem) {
	var s *session
	var failed error
	locked.Do(&m.mu, func() { s, failed = m.current, m.failed })
	switch {
	case s == nil && failed != nil:
		return []health.Problem{health.Criticalf(health.Membership, "", "this node takes no part in its cluster: %v", failed)}
	case s == nil:
		return nil
	case s.agent.LogFails():
		all = append(all, health.Criticalf(health.Membership, "", "the cluster's log cannot be written on this node, which takes no part until it can"))
	}
	all = slices.Concat(all, s.roomProblems(), s.inventoryProblems(), s.namesakeProblems())
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, text := range s.siteProblems {
		all = append(all, health.Warningf(health.Sites, "cluster", "%s", text).OfCluster())
	}
	if s.lostCapacity != "" {
		all = append(all, health.Warningf(health.Failover, "cluster", "the cluster lacks failover capacity: %s", s.lostCapacity).OfCluster())
	}
	if s.suspension.Text != "" {
		all = append(all, s.suspension.OfCluster())
	}
	switch {
	case time.Since(s.leasedAt) < graceTime:
	case s.removed:
		all = append(all, health.Criticalf(health.Membership, "", "this node was removed from the cluster %s", s.bootstrap.Name).Suggest(remedy.LeaveAfterRemoval))
	case s.mayRun:
		all = append(all, health.Warningf(health.Membership, "", "this node has no lease, and runs its HA VMs only while HA is suspended: it is cut off, or the cluster has no quorum"))
	default:
		all = append(all, health.Criticalf(health.Membership, "", "this node has no lease, and runs no VM of the cluster: it is cut off, or the cluster has no quorum"))
	}
	if s.disarmed != "" {
		all = append(all, health.Warningf(health.QuorumDisk, "cluster", "%s", s.disarmed).OfCluster())
	}
	return all
}

// observe notes whether the node has a lease and the quorum disk is armed, and logs when the
// latter changes.
func (s *session) observe(leased bool, quorumDisk string, disarmed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if leased {
		s.leasedAt = time.Now()
		s.removed = false
	}
	log := s.m.c.Node.Log
	switch {
	case !disarmed:
		if s.disarmed != "" {
			log.Infof("cluster %s: the quorum disk %s is no longer a problem", s.bootstrap.Name, quorumDisk)
		}
		s.disarmed, s.armedAt = "", time.Now()
	case s.disarmed == "" && time.Since(s.armedAt) >= graceTime:
		s.disarmed = fmt.Sprintf("the quorum disk %s is not armed: if the other node is lost, the VMs of the cluster stop on this one too", quorumDisk)
		if s.quorumDiskErr != nil {
			s.disarmed += ": " + advice.Text(s.quorumDiskErr)
		}
		log.Errorf("cluster %s: %s", s.bootstrap.Name, s.disarmed)
	}
}

// Healthy reports whether nothing is wrong with the node's membership, if it has one.
func (m *Member) Healthy() bool {
	return !slices.ContainsFunc(m.Problems(), func(p health.Problem) bool { return p.Kind == health.Membership })
}
