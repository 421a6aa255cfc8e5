package stack

import (
	"fmt"
	"net/netip"
	"runtime/debug"
	"slices"
	"sync"
	"sync/atomic"

	"gvisor.dev/gvisor/pkg/buffer"
	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/network/arp"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv4"
	"gvisor.dev/gvisor/pkg/tcpip/network/ipv6"
	"gvisor.dev/gvisor/pkg/tcpip/stack"
	"gvisor.dev/gvisor/pkg/tcpip/transport/icmp"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"
	"gvisor.dev/gvisor/pkg/tcpip/transport/udp"

	"ringo/memory/budget"
	bulk "ringo/network/tcp"
)

// nic is the only NIC of a netstack, the link.
const nic = 1

// Buffers of a TCP connection, in bytes. A node may have a thousand clients and has a small heap, so the buffers begin
// small, and netstack enlarges them for clients that are served. A quarter of the smallest one must hold a frame with
// its overhead. Otherwise frames that came out of order can fill the buffer, the missing one finds no room, and the
// connection stalls for ever.
const (
	minBuffer     = 16 << 10
	receiveBuffer = 32 << 10
	sendBuffer    = 64 << 10
	maxBuffer     = 1 << 20
)

// core is one life of netstack. After a panic it is not used again, since it may hold
// locks for ever; Stack makes the next one.
type core struct {
	*stack.Stack
	link      *link
	intake    *intake
	bulk      *bulk.Host
	counts    *counts
	ipv6      bool
	keepalive keepalive
	accounts  accounts
	watchers  watchers
	addresses atomic.Pointer[[]netip.Prefix] // of setAddresses

	broken func(reason any, stack []byte) // called once
	once   sync.Once
	dhcp   func(frame []byte) // gets the answers of DHCP servers
	end    chan struct{}
	ended  sync.WaitGroup
}

func newCore(c *Config, n *counts, ndp ipv6.NDPDispatcher, broken func(any, []byte), dhcp func([]byte)) (*core, error) {
	k := &core{counts: n, ipv6: c.ipv6(), keepalive: defaultKeepalive, broken: broken, dhcp: dhcp, end: make(chan struct{})}
	k.accounts = newAccounts(c.Account, clientBudget)
	k.link = newLink(c.Link, c.MAC, n)
	k.intake = newIntake(k.link.takes.MTU, n)
	k.bulk = bulk.NewHost(bulk.Config{
		Link: countingPort{c.Link, n}, MAC: c.MAC, Router: k,
		Account: c.Account, Dialed: budget.Capped(c.Account, dialedBudget), Accepted: k.accounts.clients,
		Warn: c.Warn,
		Failed: func(reason any, trace []byte) {
			c.Log("a TCP connection has failed inside Ringo: %v\n%s", reason, trace)
		},
	})
	protocols := []stack.NetworkProtocolFactory{ipv4.NewProtocol, arp.NewProtocolWithOptions(arp.Options{DADConfigs: stack.DefaultDADConfigurations()})}
	if k.ipv6 {
		protocols = append(protocols, ipv6.NewProtocolWithOptions(ipv6Options(c.SLAAC, ndp)))
	}
	k.Stack = stack.New(stack.Options{
		NetworkProtocols:   protocols,
		TransportProtocols: []stack.TransportProtocolFactory{tcp.NewProtocolCUBIC, udp.NewProtocol, icmp.NewProtocol4, icmp.NewProtocol6},
		Clock:              newClock(k.guard),
		HandleLocal:        true,
	})
	if err := k.options(); err != nil {
		return nil, err
	}
	if err := k.CreateNIC(nic, k.link); err != nil {
		return nil, failure("no NIC in netstack", err)
	}
	k.ended.Go(k.receive)
	return k, nil
}

func ipv6Options(slaac bool, ndp ipv6.NDPDispatcher) ipv6.Options {
	o := ipv6.Options{AutoGenLinkLocal: true, DADConfigs: stack.DefaultDADConfigurations(), NDPDisp: ndp}
	if slaac {
		o.NDPConfigs = ipv6.DefaultNDPConfigurations()
	} else {
		o.NDPConfigs.HandleRAs = ipv6.HandlingRAsDisabled
	}
	return o
}

// options sets what differs from netstack's defaults.
func (k *core) options() error {
	sack := tcpip.TCPSACKEnabled(true)
	moderate := tcpip.TCPModerateReceiveBufferOption(true)
	for _, o := range []tcpip.SettableTransportProtocolOption{
		&sack, &moderate,
		&tcpip.TCPSendBufferSizeRangeOption{Min: minBuffer, Default: sendBuffer, Max: maxBuffer},
		&tcpip.TCPReceiveBufferSizeRangeOption{Min: minBuffer, Default: receiveBuffer, Max: maxBuffer},
	} {
		if err := k.SetTransportProtocolOption(tcp.ProtocolNumber, o); err != nil {
			return failure(fmt.Sprintf("TCP option %T", o), err)
		}
	}
	return nil
}

// receive brings frames to netstack, one after the other.
func (k *core) receive() {
	var list []arrival
	for {
		select {
		case <-k.end:
			return
		case <-k.intake.wake:
		}
		list = k.intake.take(list)
		k.guard(func() {
			for i := range list {
				k.deliver(&list[i])
			}
		})
	}
}

func (k *core) deliver(a *arrival) {
	v := a.view
	defer k.intake.done(a)
	k.watchers.show(v.AsSlice())
	protocol, what := admit(v.AsSlice(), k.link.mac, a.sound)
	switch what {
	case malformed:
		k.counts.malformed.Add(1)
	case notCarried:
		k.counts.notCarried.Add(1)
	case forDHCP:
		k.dhcp(v.AsSlice())
	case admitted:
		k.counts.received.add(v.Size())
		p := stack.NewPacketBuffer(stack.PacketBufferOptions{Payload: buffer.MakeWithView(v)})
		defer p.DecRef()
		k.link.ParseHeader(p)
		if d := k.link.dispatcher(); d != nil {
			d.DeliverNetworkPacket(protocol, p)
		}
		return
	}
	v.Release()
}

// guard runs what netstack does on a goroutine of ours.
func (k *core) guard(f func()) {
	defer func() {
		if reason := recover(); reason != nil {
			k.Restart(reason, debug.Stack())
		}
	}()
	f()
}

// Restart implements ether.Restarter. It has the Stack replace this core.
func (k *core) Restart(reason any, trace []byte) { k.once.Do(func() { k.broken(reason, trace) }) }

// stop ends the work for frames. Connections end too, if netstack is whole.
func (k *core) stop() {
	k.bulk.Close()
	close(k.end)
	k.ended.Wait()
	k.guard(k.Close)
}

// setAddresses replaces the card's addresses.
func (k *core) setAddresses(want []netip.Prefix, have []netip.Prefix) error {
	k.addresses.Store(&want)
	for _, a := range have {
		if !slices.Contains(want, a) {
			if err := k.RemoveAddress(nic, withoutZone(a.Addr())); err != nil {
				return failure("address "+a.String(), err)
			}
		}
	}
	for _, a := range want {
		if slices.Contains(have, a) {
			continue
		}
		at := tcpip.ProtocolAddress{Protocol: protocolOf(a.Addr()), AddressWithPrefix: a}
		if err := k.AddProtocolAddress(nic, at, stack.AddressProperties{}); err != nil {
			return failure("address "+a.String(), err)
		}
	}
	return nil
}
