package node

import (
	"context"
	"maps"
	"slices"
	"time"

	"ringo/node/live"
)

const (
	// partTime is how long a restart after a panic waits for each part of the node's description.
	partTime = 300 * time.Millisecond
	// maxPredecessors is how many starts in a row may hand VMs on without a lease.
	maxPredecessors = 16
)

// describer returns a live.Order's Describe. After a panic it goes on without the parts whose locks stay held.
func (n *Node) describer(fault *live.Fault, slots live.Overwritten) func(context.Context) (*live.Node, func(), error) {
	afterPanic := fault != nil && fault.Place != ""
	return func(ctx context.Context) (*live.Node, func(), error) {
		d := &live.Node{
			Swap:         (*live.DiskInfo)(partOf(afterPanic, n.Overcommit.SwapInfo)),
			PoolKeys:     partOf(afterPanic, n.Pools.Keys),
			Networks:     partOf(afterPanic, n.Networks.Export),
			Ports:        partOf(afterPanic, n.describePorts),
			ClusterPools: partOf(afterPanic, n.clusterPoolNames),
			Members:      n.memberStarts(),
			MissingDisks: n.live.missingDisks(),
			Overwritten:  slots,
			Fault:        fault,
			Panics:       n.live.recentPanics(),
		}
		if afterPanic {
			var cancel func()
			ctx, cancel = context.WithTimeout(ctx, partTime)
			defer cancel()
		}
		settings, thaw, err := n.Config.Store().Freeze(ctx)
		switch {
		case err == nil:
			d.Settings, d.SettingsRoom = settings.Text, settings.Capacity
			return d, thaw, nil
		case fault != nil: // the next start reads node.state
			return d, func() {}, nil
		}
		return nil, nil, err
	}
}

// overwritten is what a start needs to know if no new image is loaded for it.
func (n *Node) overwritten() live.Overwritten {
	return live.Overwritten{Running: n.slotOverwritten.Load(), Last: n.lastOverwritten.Load()}
}

// partOf returns the result of get. If limited, it is the zero value after partTime.
func partOf[T any](limited bool, get func() T) (part T) {
	if !limited {
		return get()
	}
	got := make(chan T, 1)
	go func() { got <- get() }()
	select {
	case part = <-got:
	case <-time.After(partTime):
	}
	return part
}

// memberStarts returns the next start's Predecessors. The cluster may have registered this start without its knowledge.
func (n *Node) memberStarts() []uint64 {
	earlier, c := n.Predecessors(), n.liveCluster()
	if c == nil {
		return earlier
	}
	id, hasHadLease := c.Start()
	switch {
	case hasHadLease:
		return []uint64{id}
	case len(earlier) == 0 || len(earlier) == maxPredecessors:
		return nil
	}
	return append(slices.Clip(earlier), id)
}

// clusterPoolNames passes on what the last start has said, unless this one knows its cluster's pools.
func (n *Node) clusterPoolNames() []string {
	if m := n.Pools.Cluster(); m != nil && len(m.State().Pools) > 0 {
		return slices.Sorted(maps.Keys(m.State().Pools))
	}
	if a := n.live.arrival.Load(); a != nil {
		return a.Node.ClusterPools
	}
	return nil
}

// noteMissingDisks finds the disks for which the next start need not wait. It may read disks, so it comes before the pause.
func (n *Node) noteMissingDisks() {
	named := append(awaitedDisks(n.Config.Bundle()), n.Config.Store().Device())
	n.live.missing.Store(new(slices.DeleteFunc(named, n.hasDisk)))
}

func (s *liveState) missingDisks() []string {
	if names := s.missing.Load(); names != nil {
		return *names
	}
	return nil
}

// withoutMissing leaves out the disks that were gone before the live restart already.
func (s *liveState) withoutMissing(names ...string) []string {
	return slices.DeleteFunc(names, func(name string) bool { return slices.Contains(s.missingDisks(), name) })
}
