package nat

import (
	"net/netip"
	"time"

	"ringo/network/dhcp"
)

const (
	dhcpPort = 67
	// LeaseTime is short, so that a guest soon learns of a new reservation, or of a conflict on the node that
	// it has migrated to.
	LeaseTime = 10 * time.Minute
)

// serveDHCP answers a client. A MAC address gets one lease, whatever its messages say. The lock is held.
func (in *Inside) serveDHCP(pc *packetContext) {
	if pc.headers.Fragment {
		return
	}
	g := in.guestOf(pc.packet.Source())
	if g == nil || !g.limiter.allows(pc.now) {
		return
	}
	q, ok := dhcp.ReadRequest(pc.packet.CopyTo(make([]byte, min(pc.packet.Len, heldSize))))
	if !ok || q.Server.IsValid() && q.Server != in.gateway.ip() {
		return
	}
	server := dhcp.Server{
		MAC: in.link.mac, Address: netip.PrefixFrom(in.gateway.ip(), in.prefix.Bits()),
		Domain: in.settings.Domain, MTU: in.link.mtu, LeaseTime: LeaseTime,
	}
	g.seen = pc.now
	if pc.reply = in.answerDHCP(&server, q, g); pc.reply != nil {
		pc.replyTo = &in.link
	}
}

func (in *Inside) answerDHCP(s *dhcp.Server, q *dhcp.Request, g *guest) (frame []byte) {
	wanted := addrFrom(q.Address)
	switch q.Purpose {
	case dhcp.Discovering:
		if g.lease == 0 {
			in.setLease(g, in.choose(g, 0))
		}
		if in.mayHave(g, g.lease) {
			return s.Grant(q, g.lease.ip(), g.VM)
		}
	case dhcp.Requesting: // this may be the address that it had on another node
		if !in.mayHave(g, wanted) {
			return s.Refuse(q)
		}
		in.setLease(g, wanted)
		g.usesLease = true
		return s.Grant(q, q.Address, g.VM)
	case dhcp.Declining: // another guest has it as a static address
		if wanted == g.lease && len(g.Reserved) == 0 {
			in.setLease(g, in.choose(g, wanted))
		}
	case dhcp.Informing:
		return s.Grant(q, netip.Addr{}, g.VM)
	}
	return nil
}

// mayHave reports whether a guest can get an address by DHCP.
func (in *Inside) mayHave(g *guest, a addr) bool {
	h := in.guestAt(a)
	return in.isForGuests(a) && g.mayLease(a) && (h == nil || h == g)
}
