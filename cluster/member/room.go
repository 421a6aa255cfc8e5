package member

import (
	"ringo/cluster/agent"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/node/health"
)

// volumeBytes is about what a volume adds to the cluster's state, and more than a snapshot does.
const volumeBytes = 1 << 10

// room returns the budget of the cluster's state. ok is false if the node has no state.
func (s *session) room() (room core.Room, ok bool) {
	room, err := agent.Read(s.agent, func(v agent.View) core.Room { return v.Room })
	return room, err == nil
}

// checkRoomForVolume implements clusterpool.Env.CheckRoom. A snapshot exists on the disks before the catalog learns of
// it, so the leader can no longer refuse that.
func (s *session) checkRoomForVolume() error {
	if room, ok := s.room(); ok {
		return room.Check(volumeBytes)
	}
	return nil
}

// makeRoomFor evicts volumes from the trash until a change that defines a VM fits. It evicts none if all of them would
// not be enough, or if the definition would be refused anyway.
func (s *session) makeRoomFor(c *state.Change) {
	evictionHelps := func(v agent.View) bool {
		demand := v.Demand(c)
		if demand <= v.Room.Free() || v.CheckDefine(c.Define, c.InEpoch) != nil {
			return false
		}
		return v.Room.Used+demand-v.SizeOfTrash() <= v.Room.Limit
	}
	for {
		if helps, _ := agent.Read(s.agent, evictionHelps); !helps || !s.pools.EvictFromTrash() {
			return
		}
	}
}

// roomProblems reports a state that has nearly used up its budget.
func (s *session) roomProblems() []health.Problem {
	room, ok := s.room()
	if !ok || !health.NearLimit(room.Used, room.Limit) {
		return nil
	}
	return []health.Problem{health.Warningf(health.Limit, "cluster state", "%s", room).OfCluster()}
}
