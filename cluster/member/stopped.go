package member

import (
	"context"
	"fmt"

	"ringo/cluster/core/state"
	"ringo/node/vm"
)

// Lookup implements vm.Cluster.
func (s *session) Lookup(name string) (x vm.ClusterVM, ok bool) {
	s.host.view(func(st *state.State) {
		if v := st.VMs[name]; v != nil {
			x, ok = vm.ClusterVM{
				Definition: []byte(v.Definition), Identity: v.Identity,
				Owner: v.Owner, Volumes: v.Volumes, On: v.On, Epoch: v.Epoch, Previous: v.Previous,
			}, true
		}
	})
	return x, ok
}

// VolumeUsers implements vm.Cluster.
func (s *session) VolumeUsers() map[string][]string {
	users := map[string][]string{}
	s.host.view(func(st *state.State) {
		for name, v := range st.VMs {
			for _, volume := range v.Volumes {
				users[volume] = append(users[volume], name)
			}
		}
	})
	return users
}

// SetIdentity implements vm.Cluster.
func (s *session) SetIdentity(name, id string) error {
	v := s.m.Latest(name)
	if v == nil {
		return fmt.Errorf("%w: VM %q", state.ErrNotFound, name)
	}
	ctx, cancel := context.WithTimeout(context.Background(), amendTimeout)
	defer cancel()
	v.Identity = id
	return s.m.Define(ctx, *v)
}

// Claim implements vm.Cluster.
func (s *session) Claim(name string, epoch uint64) error {
	if s.AwaitsNodes() {
		return ErrShuttingDown
	}
	if err := s.require(state.FeatureClusterPools, "cannot revert an HA VM that is off; start it first"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), amendTimeout)
	defer cancel()
	return s.proposeStart(ctx, name, s.m.Self(), state.Change{Claim: &state.Move{VM: name, Epoch: epoch, To: s.m.Self()}})
}

// Unclaim implements vm.Cluster.
func (s *session) Unclaim(name string) error {
	ctx, cancel := context.WithTimeout(context.Background(), amendTimeout)
	defer cancel()
	return s.m.SetPower(ctx, name, false)
}
