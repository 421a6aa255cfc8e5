package vms

import (
	"context"
	"errors"
	"fmt"

	"ringo/api/errcode"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/control/fault"
	"ringo/control/node/load"
	"ringo/node/store"
	"ringo/node/vm"
)

// Store keeps the definition and the NVRAM of one VM: the node's settings for a local VM, and the cluster's log for an HA
// VM. It is good for one change, which fails if the VM has been changed since the lookup.
type Store interface {
	// Check returns why Put would refuse a definition that this node can run.
	Check(text []byte) error
	// Put replaces the definition. New NICs get MAC addresses.
	Put(ctx context.Context, text []byte) error
	// Rename gives the VM another name. text is its definition with that name.
	Rename(ctx context.Context, to string, text []byte) error
	// Delete deletes the VM if it is off.
	Delete(ctx context.Context) error
	// NVRAM returns the stored NVRAM of a VM that is off.
	NVRAM() ([]byte, error)
	// Confirm fails if the store cannot be changed now, as on a node that is cut off.
	Confirm(ctx context.Context) error
	// MaxMemory is the most memory for VMs on a node that may run this one.
	MaxMemory() uint64
	// MaxCPUs is the most CPUs for VMs on such a node.
	MaxCPUs() int
	// CheckLiveRestore fails if the VM could start on a node that does not fill its volumes.
	CheckLiveRestore() error
}

// nodeStore is the Store of a local VM.
type nodeStore struct {
	*Entry
	seen string // the version of its text
}

func (s *nodeStore) Check([]byte) error { return nil }

func (s *nodeStore) CheckLiveRestore() error { return nil }

func (s *nodeStore) Put(_ context.Context, text []byte) error {
	return s.manager.Node.Editor.Define(s.Name, text, s.seen)
}

func (s *nodeStore) Rename(_ context.Context, to string, _ []byte) error {
	return s.manager.Node.Editor.Rename(s.Here, to)
}

func (s *nodeStore) Delete(context.Context) error {
	err := s.manager.Node.Editor.Delete(s.Name, store.Any)
	if errors.Is(err, vm.ErrHA) { // it has just been protected
		return errNotStopped(s.Name)
	}
	return err
}

func (s *nodeStore) NVRAM() ([]byte, error) {
	n := s.manager.Node
	return n.Pools.OpenNVRAM(n.Config.Store().NVRAM(s.Name))
}

func (s *nodeStore) Confirm(context.Context) error { return nil }

func (s *nodeStore) MaxMemory() uint64 { return s.manager.MaxMemory() }

func (s *nodeStore) MaxCPUs() int { return s.manager.Node.VMs.CPUs() }

// MaxMemory is this node's memory for VMs.
func (l *Local) MaxMemory() uint64 {
	memory, _ := load.NodeMemory(l.Node)
	return memory.Total
}

// clusterStore is the Store of an HA VM.
type clusterStore struct{ *Entry }

func (s *clusterStore) Check(text []byte) error {
	return s.manager.Cluster.Member.CheckDefinition(s.Name, text)
}

func (s *clusterStore) CheckLiveRestore() error {
	return fault.Field("live", "the VM %s has HA, which needs whole disks; turn its HA off for the time of the restore, or leave live out", s.Name)
}

func (s *clusterStore) Put(ctx context.Context, text []byte) error {
	text, err := s.manager.Node.Editor.WithMACs(s.Name, []byte(s.record.Definition), text)
	if err != nil {
		return err
	}
	next := *s.record
	next.Definition = string(text)
	return s.manager.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error { return m.Define(ctx, next) })
}

func (s *clusterStore) Rename(ctx context.Context, to string, text []byte) error {
	return s.manager.Cluster.Commit(context.WithoutCancel(ctx), func(ctx context.Context, m *member.Member) error {
		return m.Rename(ctx, *s.record, to, text)
	})
}

func (s *clusterStore) Delete(ctx context.Context) error {
	if s.Here != nil {
		return errNotStopped(s.Name)
	}
	return s.manager.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error { return m.Delete(ctx, s.Name, s.record.Version) })
}

func errNotStopped(name string) error {
	return errcode.Conflict.New("the HA VM "+name+" is not stopped", "stop it first")
}

func (s *clusterStore) NVRAM() ([]byte, error) {
	if s.record.NVRAM.Volume != 0 && s.record.Owner != "" { // its node has the volume open
		return nil, fmt.Errorf("%w: VM %q is on; stop it first", state.ErrInUse, s.Name)
	}
	return s.manager.Node.VMs.HA().ReadNVRAM(s.Name)
}

func (s *clusterStore) Confirm(ctx context.Context) error { return s.manager.Node.HA.Confirm(ctx) }

func (s *clusterStore) MaxMemory() uint64 {
	most, _ := member.Read(s.manager.Cluster.Member, func(v agent.View) (most uint64) {
		for _, m := range v.Members {
			most = max(most, m.Memory)
		}
		return most
	})
	return max(most, s.manager.MaxMemory())
}

func (s *clusterStore) MaxCPUs() int {
	most, _ := member.Read(s.manager.Cluster.Member, func(v agent.View) (most int) {
		for _, m := range v.Members {
			most = max(most, m.CPUs)
		}
		return most
	})
	return max(most, s.manager.Node.VMs.CPUs())
}
