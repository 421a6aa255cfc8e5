package qemutests

import (
	"fmt"
	"slices"
)

// startSwitch boots the switch of a test case, and cables the nodes to it. Node number i, from 0, is at the
// switch's NICs eth(2i+1) and eth(2i+2). Its administrator connects to the switch's TCP port 8000+i, which the
// case's commands must forward.
func (l Lab) startSwitch(s *Case, nodes []*Managed) (*partner, error) {
	outside := "user,id=outside,restrict=on"
	for i, n := range nodes {
		outside += fmt.Sprintf(",hostfwd=tcp:%s-:%d", n.Machine.APIPort, 8000+i)
	}
	p, err := l.bootPartner("switch", 2*len(nodes), "-netdev", outside, "-device", "virtio-net-pci,netdev=outside,romfile=")
	if err != nil {
		return nil, err
	}
	for _, c := range p.Cables {
		if s.Tap != nil {
			c.Tap.Store(&s.Tap)
		}
	}
	for _, command := range s.Switch {
		if err := p.Run(command); err != nil {
			p.close()
			return nil, err
		}
	}
	for i, n := range nodes {
		m := n.Machine
		n.Partner, m.APIPort = p, ""
		m.Args = slices.Concat(m.Args, cableArguments(p.Cables[2*i:2*i+2], 2+i, ""))
	}
	return p, nil
}
