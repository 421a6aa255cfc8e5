package control

import (
	"context"
	"slices"
	"sync"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/agent/heartbeat"
)

// NetworkChange returns what has become of the last change of the networks.
func (h *Host) NetworkChange() v1.NetworkChange {
	s := h.node.Rollback.Status()
	x := v1.NetworkChange{State: string(s.State), Missing: s.Missing}
	if x.State == v1.NetworksOnTrial {
		x.Deadline = &s.Deadline
		for _, a := range s.Addresses {
			x.Addresses = append(x.Addresses, a.String())
		}
	}
	return x
}

// contacts lists what the node has of its cluster now. A change of its networks must not end any of it.
func (e *env) contacts() (all []string) {
	for _, l := range e.member.Links() {
		if link := "a link to " + l.Peer; l.State == heartbeat.Up && !slices.Contains(all, link) {
			all = append(all, link)
		}
	}
	_ = e.member.View(func(v agent.View) {
		if v.Leased {
			all = append(all, "a lease of its cluster")
		}
	})
	return all
}

// confirmByPeers ends the wait for an administrator of a change that another node has taken from one.
// It is enough to reach a node that has kept its networks, since that can be managed and forwards
// requests. Nodes that are all on trial do not confirm each other.
func (s *Shared) confirmByPeers(ctx context.Context) {
	guard := s.node.Rollback
	if now, followed := guard.Status(), s.trial.Load(); !now.Unreached || followed == nil || !followed.Equal(now.Deadline) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	var asking sync.WaitGroup
	for _, name := range s.otherNodes() {
		asking.Go(func() {
			if x, err := s.peers.API(s.systemUser(), name).NetworkChange(ctx); err == nil && x.State == v1.NetworksKept {
				guard.Reached()
			}
		})
	}
	asking.Wait()
}
