package check

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/control/cluster/overview"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/networks"
	"ringo/control/node/host"
	"ringo/control/user/users"
	"ringo/internal/panics"
	"ringo/node/network"
	"ringo/node/store"
)

// The time limits of the steps add up to less than a client's timeout.
const (
	askTime   = 10 * time.Second
	probeTime = 60 * time.Second
	// minOverlap is how long all nodes must have sent beacons simultaneously before a missing beacon counts as a
	// fault.
	minOverlap = time.Second
	// maxPings is the most pings in one v1.Probes request.
	maxPings = 512
)

// Checker runs checks, and takes part in the checks of other nodes. It is safe for concurrent use.
type Checker struct {
	Config   *store.Config
	Networks *network.Manager
	Cluster  *peers.Cluster
	Host     *host.Host
	Overview *overview.Collector
	Pinger   networks.Pinger

	requests atomic.Int32
}

// participant is a node that is being checked: another one, or this one.
type participant interface {
	Status(context.Context) (v1.Node, error)
	peers.Checks
}

// self is this node as a participant.
type self struct{ *Checker }

func (s self) Status(context.Context) (v1.Node, error) { return s.Host.Status(), nil }

// other is another node as a participant.
type other struct{ peers.API }

func (o other) Status(ctx context.Context) (v1.Node, error) { return o.Node().Get(ctx) }

// Check validates the cluster, or this node if it is in none.
func (c *Checker) Check(ctx context.Context, u users.User) (v1.ClusterCheck, error) {
	s := &survey{users: c.Host.Users.Keys().Directory}
	for _, name := range slices.Sorted(slices.Values(append(c.Cluster.OtherNodes(), c.Cluster.Self))) {
		s.nodes = append(s.nodes, &nodeInfo{name: name})
	}
	if c.Cluster.Joined() {
		c.Overview.Invalidate()
		cluster, err := c.Overview.Get(ctx, u)
		if err != nil {
			return v1.ClusterCheck{}, err
		}
		s.cluster = &cluster
	}
	s.gather(ctx, func(name string) participant {
		if name == c.Cluster.Self {
			return self{c}
		}
		return other{c.Cluster.Peers.API(u, name)}
	})
	return judge(s), ctx.Err()
}

// gather collects each node's facts, and then runs the probes and beacons. On entry, s.nodes holds only the names.
func (s *survey) gather(ctx context.Context, find func(name string) participant) {
	each := func(nodes []*nodeInfo, limit time.Duration, f func(*nodeInfo, context.Context, participant)) {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		var running panics.Group
		for _, n := range nodes {
			running.Go(func() { f(n, ctx, find(n.name)) })
		}
		running.Wait()
	}
	each(s.nodes, askTime, (*nodeInfo).ask)

	request := v1.Beacons{Secret: rand.Text()}
	for _, n := range s.checked() {
		n.probes, request.Peers = s.plan(n), append(request.Peers, n.name)
	}
	each(s.checked(), probeTime, (*nodeInfo).probe)

	began := time.Now()
	var mu sync.Mutex
	var took time.Duration // until the last answer
	each(s.checked(), beaconTime+askTime, func(n *nodeInfo, ctx context.Context, p participant) {
		own := request
		if own.Networks = s.beaconNetworks(n); own.Networks == nil {
			return
		}
		var err error
		if n.heard, err = p.Beacons(ctx, own); err != nil {
			n.beaconError = fault.Summary(err)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		took = time.Since(began)
	})
	// Each node's window of beaconTime lies within took, so any two windows overlap by at least 2*beaconTime-took.
	s.late = 2*beaconTime-took < minOverlap
}

// ask fetches a node's status and facts. It also measures the node's clock offset, using the fastest of three
// round trips.
func (n *nodeInfo) ask(ctx context.Context, p participant) {
	for range 3 {
		asked := time.Now()
		status, err := p.Status(ctx)
		if err != nil {
			n.absent = fault.Summary(err)
			return
		}
		if half := time.Since(asked) / 2; n.status == nil || half < n.uncertainty {
			n.status, n.ahead, n.uncertainty = &status, status.Time.Round(0).Sub(asked.Add(half)), half
		}
	}
	facts, err := p.Facts(ctx)
	if err != nil {
		n.absent, n.old = fault.Summary(err), v1.CodeOf(err) == errcode.NoRoute
		return
	}
	n.facts = &facts
}

// probe asks a node to run its probes, and stores the results.
func (n *nodeInfo) probe(ctx context.Context, p participant) {
	for part := range slices.Chunk(n.probes, maxPings) {
		var request v1.Probes
		for _, x := range part {
			request.Pings = append(request.Pings, x.NetworkPing)
		}
		results, err := p.Probe(ctx, request)
		if err == nil && len(results) != len(part) {
			err = fmt.Errorf("it has answered %d of %d pings", len(results), len(part))
		}
		if err != nil {
			n.probeError = fault.Summary(err)
			return
		}
		for i := range part {
			part[i].result = &results[i]
		}
	}
}
