package member

import (
	"context"
	"fmt"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/release"
	"ringo/internal/vmid"
	"ringo/node/vm"
)

// Lookup implements vm.Cluster.
func (s *session) Lookup(name string) (vm.ClusterVM, bool) { return clusterVM(s.m.VM(name)) }

// HANames implements vm.Cluster.
func (s *session) HANames() []string {
	all, _ := agent.Read(s.agent, func(view agent.View) (all []string) {
		for _, v := range view.VMs {
			all = append(all, v.Name)
		}
		return all
	})
	return all
}

// LookupKey implements vm.Cluster.
func (s *session) LookupKey(key string) (vm.ClusterVM, bool) { return clusterVM(s.m.record(key)) }

func clusterVM(v *state.VM) (x vm.ClusterVM, ok bool) {
	if v == nil {
		return x, false
	}
	return vm.ClusterVM{
		Name: v.Name, Key: v.Key(), Definition: []byte(v.Definition), Identity: v.Identity,
		Owner: v.Owner, Volumes: v.Volumes, On: v.On, Epoch: v.Epoch, Previous: v.Previous,
	}, true
}

// VolumeUsers implements vm.Cluster.
func (s *session) VolumeUsers() map[string][]string {
	users, err := agent.Read(s.agent, func(view agent.View) map[string][]string {
		users := map[string][]string{}
		for _, v := range view.VMs {
			for _, volume := range v.Volumes {
				users[volume] = append(users[volume], v.Name)
			}
		}
		return users
	})
	if err != nil {
		return map[string][]string{}
	}
	return users
}

// SetIdentity implements vm.Cluster.
func (s *session) SetIdentity(name string, x vmid.Identity) error {
	v := s.m.Latest(name)
	if v == nil {
		return fmt.Errorf("%w: VM %q", state.ErrNotFound, name)
	}
	if v.Identity.ID() != x.ID() {
		return fmt.Errorf("%w: VM %q", state.ErrStale, name)
	}
	ctx, cancel := context.WithTimeout(context.Background(), amendTimeout)
	defer cancel()
	v.Identity = x
	return s.m.Define(ctx, *v)
}

// Claim implements vm.Cluster.
func (s *session) Claim(key string, epoch uint64) error {
	v := s.m.record(key)
	if v == nil {
		return fmt.Errorf("%w: VM %q", state.ErrNotFound, key)
	}
	if s.AwaitsNodes() {
		return ErrShuttingDown
	}
	if err := s.require(since(release.Level02), "cannot revert an HA VM that is off; start it first"); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), amendTimeout)
	defer cancel()
	return s.proposeStart(ctx, v, s.m.Self(), state.Change{Claim: &state.Move{VM: key, Epoch: epoch, To: s.m.Self()}})
}

// Unclaim implements vm.Cluster.
func (s *session) Unclaim(key string) error {
	v := s.m.record(key)
	if v == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), amendTimeout)
	defer cancel()
	return s.m.SetPower(ctx, v.Ref().Selector(), false)
}
