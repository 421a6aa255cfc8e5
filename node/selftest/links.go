package selftest

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"ringo/internal/wait"
	"ringo/node/install"
	"ringo/node/network"
)

// linkWait covers link negotiation, and a switch's spanning tree.
const linkWait = 45 * time.Second

// checkLinks asks for an address on each NIC. A lease proves that it sends and receives.
func (m *Machine) checkLinks(ctx context.Context, f *Findings) {
	networks := m.Node.Networks
	nics := networks.NICs()
	if len(nics) == 0 {
		f.Addf(Failed, "there is no NIC that Ringo can use")
		return
	}
	b, err := install.Placeholder(nics)
	if err == nil {
		err = networks.Load(b.Networks, nil)
	}
	if err != nil {
		f.Addf(Failed, "%v", err)
		return
	}
	unproven := func(c network.NIC) bool {
		return !slices.ContainsFunc(networks.Find(c.Name).Addresses(), func(p netip.Prefix) bool { return !p.Addr().IsLinkLocalUnicast() })
	}
	ctx, cancel := context.WithTimeout(ctx, linkWait)
	defer cancel()
	for slices.ContainsFunc(nics, unproven) && wait.Sleep(ctx, 100*time.Millisecond) {
	}
	for _, c := range nics {
		name, link := fmt.Sprintf("%s at %s, %s", c.Name, c.PCI, c.Driver), "link up"
		if speed := c.Speed(); speed > 0 {
			link = fmt.Sprintf("%d Mbit/s", speed)
		}
		switch {
		case !c.Up():
			f.Addf(Warning, "%s: no link, so it is not tested", name)
		case unproven(c):
			s := networks.Find(c.Name).UplinkStats() // as the far end of the cable counts
			f.Addf(Warning, "%s: %s, but no answer by DHCP; frames sent: %d, received: %d", name, link, s.Received.Frames, s.Sent.Frames)
		default:
			f.Addf(Passed, "%s: %s, DHCP answers", name, link)
		}
	}
}
