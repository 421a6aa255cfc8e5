package qemutests

import (
	"fmt"
	"slices"
)

// Switch is a Linux bridge in a VM, with two cables for each node. Node number i, from 0, is at its NICs
// eth(2i+1) and eth(2i+2).
type Switch struct{ *partner }

// StartSwitch boots one, and runs commands of qemu-tests/targetinit on it. Each node has an address of this PC
// for its API, which leads to the switch's TCP port 8000+i; the commands must forward that.
func (l Lab) StartSwitch(commands []string, apis ...string) (*Switch, error) {
	outside := "user,id=outside,restrict=on"
	for i, address := range apis {
		outside += fmt.Sprintf(",hostfwd=tcp:%s-:%d", address, 8000+i)
	}
	p, err := l.bootPartner("switch", 2*len(apis), "-netdev", outside, "-device", "virtio-net-pci,netdev=outside,romfile=")
	if err != nil {
		return nil, err
	}
	for _, command := range commands {
		if err := p.Run(command); err != nil {
			p.close()
			return nil, err
		}
	}
	return &Switch{p}, nil
}

// NICs are QEMU's arguments for those of a node.
func (s *Switch) NICs(node int) []string {
	return cableArguments(s.Cables[2*node:2*node+2], 2+node, "")
}

// Close ends the VM and the cables.
func (s *Switch) Close() { s.close() }

// cableToSwitch starts the switch of a test case, and makes its cables the only ones of the nodes.
func (l Lab) cableToSwitch(s *Case, nodes []*Managed) (*Switch, error) {
	var apis []string
	for _, n := range nodes {
		apis = append(apis, n.Machine.APIPort)
	}
	sw, err := l.StartSwitch(s.Switch, apis...)
	if err != nil {
		return nil, err
	}
	for _, c := range sw.Cables {
		if s.Tap != nil {
			c.Tap.Store(&s.Tap)
		}
	}
	for i, n := range nodes {
		m := n.Machine
		n.Partner, m.APIPort, m.Args = sw.partner, "", slices.Concat(m.Args, sw.NICs(i))
	}
	return sw, nil
}
