package configuration

import (
	"context"

	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/internal/panics"
)

// confirmByPeers ends the wait for an administrator of a change that another node has taken from one.
// It is enough to reach a node that has kept its networks, since that can be managed and forwards
// requests. Nodes that are all on trial do not confirm each other.
func (s *Shared) confirmByPeers(ctx context.Context) {
	guard := s.Node.Rollback
	if now, followed := guard.Status(), s.trial.Load(); !now.Unreached || followed == nil || !followed.Equal(now.Deadline) {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	var asking panics.Group
	for _, name := range s.Cluster.OtherNodes() {
		asking.Go(func() {
			if x, err := s.Cluster.Peers.API(s.Cluster.SystemUser(), name).Settings().NetworkChange(ctx); err == nil && x.State == v1.NetworksKept {
				guard.Reached()
			}
		})
	}
	asking.Wait()
}
