package check

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/internal/panics"
	netprobe "ringo/network/probe"
)

const (
	// parallelPings is how many pings of one request run at once.
	parallelPings = 32
	// maxRequests limits the concurrent ping and beacon requests on a node.
	maxRequests = 8
	// beaconTime is how long a node sends beacons, and listens.
	beaconTime = 3 * time.Second
)

// begin admits a request that sends probes, unless maxRequests are already running. The caller must call end.
func (c *Checker) begin() (end func(), err error) {
	if c.requests.Add(1) > maxRequests {
		c.requests.Add(-1)
		return nil, errcode.TooMany.New("too many pings and checks are running on node "+c.Cluster.Self, "try again when they have ended")
	}
	return func() { c.requests.Add(-1) }, nil
}

// Ping tests the path from this node to a host.
func (c *Checker) Ping(ctx context.Context, network string, p v1.Ping) (v1.PingResult, error) {
	end, err := c.begin()
	if err != nil {
		return v1.PingResult{}, err
	}
	defer end()
	return c.Pinger.Ping(ctx, network, p)
}

// Facts returns what the checking node needs to know about this node.
func (c *Checker) Facts(ctx context.Context) (v1.CheckFacts, error) {
	m := c.Networks
	f := v1.CheckFacts{
		Networks: append([]v1.Network{}, c.Host.Networks()...), NICs: append([]v1.NIC{}, c.Host.NICs()...),
		Gateways: map[string][]string{}, Witnesses: map[string]string{},
	}
	for _, w := range m.List() {
		if s := w.Stack(); s != nil {
			for _, a := range s.Gateways() {
				f.Gateways[w.Name] = append(f.Gateways[w.Name], a.String())
			}
		}
	}
	if b := c.Config.Bundle(); b != nil {
		for _, san := range b.SANs {
			for _, portal := range san.Portals {
				f.Portals = append(f.Portals, v1.CheckPortal{SAN: san.Name, Address: portal, Network: m.NetworkTo(bundle.RoleStorage, portal)})
			}
		}
	}
	witnesses, _ := member.Read(c.Cluster.Member, func(v agent.View) []string {
		return slices.DeleteFunc(slices.Clone(v.Names()), func(name string) bool { return !v.Members[name].Witness })
	})
	for _, name := range witnesses {
		f.Witnesses[name] = fault.Summary(peers.PingWitness(ctx, c.Cluster.Member, name))
	}
	return f, nil
}

// Probe runs pings from this node. A ping that cannot be run gets a result with an explanation but no Outcome.
func (c *Checker) Probe(ctx context.Context, p v1.Probes) ([]v1.PingResult, error) {
	end, err := c.begin()
	if err != nil {
		return nil, err
	}
	defer end()
	ctx, cancel := context.WithTimeout(ctx, probeTime)
	defer cancel()
	results, slots := make([]v1.PingResult, len(p.Pings)), make(chan struct{}, parallelPings)
	var running panics.Group
	for i, x := range p.Pings {
		slots <- struct{}{}
		running.Go(func() {
			defer func() { <-slots }()
			var err error
			if results[i], err = c.Pinger.Ping(ctx, x.Network, x.Ping); err != nil {
				results[i] = v1.PingResult{Address: x.Host, Text: fault.Summary(err)}
			}
		})
	}
	running.Wait()
	return results, ctx.Err()
}

// Beacons exchanges beacons with the other nodes for beaconTime.
func (c *Checker) Beacons(ctx context.Context, b v1.Beacons) ([]v1.BeaconsHeard, error) {
	end, err := c.begin()
	if err != nil {
		return nil, err
	}
	defer end()
	window, cancel := context.WithTimeout(ctx, beaconTime)
	defer cancel()
	all, errs := make([]v1.BeaconsHeard, len(b.Networks)), make([]error, len(b.Networks))
	var running panics.Group
	for i, name := range b.Networks {
		w := c.Networks.Find(name)
		if w == nil {
			errs[i] = fault.Field("networks", "there is no network %q", name)
			continue
		}
		running.Go(func() {
			var heard map[string]netprobe.Heard
			heard, errs[i] = w.Beacon(window, netprobe.Beacon{Secret: b.Secret + name, Self: c.Cluster.Self, Peers: b.Peers})
			all[i].Network = name
			for _, peer := range slices.Sorted(maps.Keys(heard)) {
				if heard[peer].Small {
					all[i].Small = append(all[i].Small, peer)
				}
				if heard[peer].Full {
					all[i].Full = append(all[i].Full, peer)
				}
			}
		})
	}
	running.Wait()
	return all, cmp.Or(append(errs, ctx.Err())...)
}
