package qemutests

import (
	"fmt"
	"slices"
)

// Switch is a Linux bridge in a VM, with two cables for each node. Node i,
// counted from 0, is connected to its NICs eth(2i+1) and eth(2i+2).
type Switch struct{ *partner }

// StartSwitch boots a switch, and runs commands of qemu-tests/targetinit on it.
// apis has an address on this PC for each node's API. The address for node i
// leads to the switch's TCP port 8000+i, which the commands must forward to the
// node.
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

// NICs returns QEMU's arguments for a node's NICs.
func (s *Switch) NICs(node int) []string {
	return cableArguments(s.Cables[2*node:2*node+2], 2+node, "")
}

// Close ends the VM and the cables.
func (s *Switch) Close() { s.close() }

// cableToSwitch starts the switch of a test case, and makes its cables the
// nodes' only network connections.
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
