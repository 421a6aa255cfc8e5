package stack

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"sync"

	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/stack"

	"ringo/network/ether"
	"ringo/network/offload"
	"ringo/network/packet"
	"ringo/network/tcp"
)

// Bulk is a network for Dial: TCP by package network/tcp, for storage and migration.
const Bulk = "tcp-bulk"

// dialedBudget is for the large buffers of the node's own bulk connections.
const dialedBudget = 128 << 20

// demux is the port that the network sends to. Bulk connections get their frames in the sender's call,
// and the others wait for netstack.
type demux struct {
	ether.Restarter
	netstack *stack.Stack
	bulk     *tcp.Host
	intake   *intake
	counts   *counts
	cutters  sync.Pool // of *cutter
}

// cutter cuts frames to the size that netstack takes.
type cutter struct {
	packet packet.Packet
	batch  offload.Batch
}

// Features implements ether.Port.
func (d *demux) Features() ether.Features {
	return ether.Features{Checksum: true, TCP4: true, TCP6: true, MTU: d.intake.features.MTU}
}

// Send implements ether.Port.
func (d *demux) Send(frames []ether.Frame) int {
	var c *cutter
	bulk, bytes := len(frames), 0
	for i := range frames {
		bytes += frames[i].Len
	}
	d.bulk.Input(frames, func(f *ether.Frame) {
		if c == nil {
			if c, _ = d.cutters.Get().(*cutter); c == nil {
				c = new(cutter)
			}
			c.batch.Begin(d.intake)
		}
		bulk, bytes = bulk-1, bytes-f.Len
		if c.packet.Open(f) != nil || c.batch.Add(&c.packet) != nil {
			d.counts.malformed.Add(1)
		}
	})
	if bulk > 0 {
		d.counts.received.addAll(bulk, bytes)
	}
	if c == nil {
		return len(frames)
	}
	defer d.cutters.Put(c)
	return max(len(frames)-int(c.batch.End().NoRoom), bulk)
}

// countingPort is the link as the bulk connections use it.
type countingPort struct {
	ether.Port
	counts *counts
}

// Send implements ether.Port.
func (p countingPort) Send(frames []ether.Frame) int {
	taken, bytes := p.Port.Send(frames), 0
	for i := range frames[:taken] {
		bytes += frames[i].Len
	}
	p.counts.sent.addAll(taken, bytes)
	if taken < len(frames) {
		p.counts.unsent.Add(uint64(len(frames) - taken))
	}
	return taken
}

// dialBulk leaves connections to the node itself to netstack.
func (k *core) dialBulk(ctx context.Context, to netip.AddrPort) (net.Conn, error) {
	var local netip.Addr
	k.guard(func() {
		if r, err := k.FindRoute(nic, netip.Addr{}, withoutZone(to.Addr()), protocolOf(to.Addr()), false); err == nil {
			defer r.Release()
			if r.Loop() == stack.PacketOut {
				local = r.LocalAddress()
			}
		}
	})
	if !local.IsValid() { // or it tells why there is no route
		return dialTCP(ctx, k, to, false)
	}
	c, err := k.bulk.Dial(ctx, local, to)
	if err != nil {
		return nil, err
	}
	return c, nil
}

// Owns implements tcp.Router. It must not wait for netstack's locks, so it leaves out SLAAC's addresses,
// whose connections netstack serves.
func (k *core) Owns(local netip.Addr) bool {
	list := k.addresses.Load()
	return list != nil && slices.ContainsFunc(*list, func(p netip.Prefix) bool { return p.Addr() == local })
}

// NextHop implements tcp.Router.
func (k *core) NextHop(ctx context.Context, local, remote netip.Addr) (ether.MAC, error) {
	found := make(chan tcpip.LinkAddress, 1)
	k.guard(func() {
		r, err := k.FindRoute(nic, withoutZone(local), withoutZone(remote), protocolOf(remote), false)
		if err != nil {
			found <- ""
			return
		}
		defer r.Release()
		_ = r.ResolvedFields(func(result stack.ResolvedFieldsResult) { found <- result.RouteInfo.RemoteLinkAddress })
	})
	select {
	case mac := <-found:
		if len(mac) == len(ether.MAC{}) {
			return ether.MAC([]byte(mac)), nil
		}
	case <-k.end:
	case <-ctx.Done():
		return ether.MAC{}, ctx.Err()
	}
	return ether.MAC{}, tcp.ErrUnreachable
}
