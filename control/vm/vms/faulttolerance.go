package vms

import (
	"cmp"
	"fmt"

	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/hv/ft"
	"ringo/node/health"
	"ringo/node/log"
	"ringo/node/vm"
)

// faultTolerance describes a VM's protection. f is nil unless the VM is fault-tolerant and on. lost says why the
// VM has lost its protection or cannot get it. It is empty during the first copy to a secondary, which is no
// problem.
func (s *Manager) faultTolerance(v *vm.VM) (f *v1.FaultTolerance, lost string) {
	if !v.Latest().FaultTolerant || !vm.IsOn(v.Machine().State()) {
		return nil, ""
	}
	k := s.recordOf(v.Name(), (*member.Member).VM)
	if k == nil {
		return &v1.FaultTolerance{State: v1.FTUnprotected, Reason: "it is no HA VM"}, ""
	}
	if !k.On || k.Owner != s.Cluster.Self {
		return nil, ""
	}
	f = describeSecondaries(k.Secondaries, v.Checkpoints())
	if f.State == v1.FTProtected {
		why, _ := member.Read(s.Cluster.Member, func(view agent.View) string { return view.WhyNoneIsFit(k) })
		if lost = log.Printable(why); lost != "" {
			f.State, f.Reason = v1.FTUnprotected, lost
		}
		return f, lost
	}
	if k.Dropped.ID != 0 {
		lost = fmt.Sprintf("the secondary on %s has failed: %s", k.Dropped.Node, log.Printable(k.Dropped.Why))
	} else if k.Promoted != 0 && f.State == v1.FTSyncing {
		lost = "its memory is being copied to a new secondary on " + f.Secondary
	}
	if f.State == v1.FTUnprotected {
		_, why := s.Cluster.Member.PlanSecondary(k, "", nil)
		if lost == "" {
			lost = why
		} else if why != "" {
			lost += "; " + why
		}
		f.Reason = cmp.Or(lost, "a secondary is being chosen")
	}
	return f, lost
}

// describeSecondaries describes the oldest secondary that can take over, or else the oldest one.
func describeSecondaries(all []state.Secondary, streams map[string]ft.Stats) *v1.FaultTolerance {
	f := &v1.FaultTolerance{State: v1.FTUnprotected}
	for _, x := range all {
		switch {
		case x.Protected && f.State != v1.FTProtected:
			f.State, f.Secondary = v1.FTProtected, x.Node
		case f.Secondary == "":
			f.State, f.Secondary = v1.FTSyncing, x.Node
		case !x.Successor:
			f.MovingTo = x.Node
		}
	}
	stats := streams[f.Secondary]
	f.Checkpoints = stats.Checkpoints
	f.Bytes = stats.Bytes
	f.CheckpointRate = stats.Rate
	f.Traffic = stats.Traffic
	f.AddedLatency = stats.Latency.Seconds()
	f.Pause = stats.Pause.Seconds()
	return f
}

// Problems reports the fault-tolerant VMs that are unprotected, and would have to restart if this node failed.
func (s *Manager) Problems() (all []health.Problem) {
	for _, v := range s.Node.VMs.List() {
		if _, lost := s.faultTolerance(v); lost != "" {
			all = append(all, health.Warningf(health.FaultTolerance, "vm "+v.Name(), "the fault-tolerant VM %s is not protected: %s", v.Name(), lost).OfCluster())
		}
	}
	return all
}
