package qemutests

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"

	"ringo/testkit/targettest"
)

// partner is a Linux VM with its bonding driver. Its NIC ethN has a cable to the node's eth(N+1).
type partner struct {
	*targettest.VM
	Cables []*patchCable
}

// startPartner boots it, with so many cables. It logs into the lab's folder.
func (l Lab) startPartner(cables int) (*partner, error) { return l.bootPartner("bond", cables) }

// bootPartner boots a target of qemu-tests/targetinit. The NICs for its cables
// come after the NICs that more defines.
func (l Lab) bootPartner(target string, cables int, more ...string) (p *partner, err error) {
	p = new(partner)
	for range cables {
		c, err := newPatchCable()
		if err != nil {
			p.close()
			return nil, err
		}
		p.Cables = append(p.Cables, c)
	}
	if p.VM, err = targettest.Boot(l.Build, l.folder(), "vmlinuz-cloud", target, append(more, p.arguments(1, "")...)...); err != nil {
		p.close()
		if errors.Is(err, targettest.ErrNoVM) {
			err = errors.Join(ErrAbsent, err)
		}
		return nil, err
	}
	return p, nil
}

// arguments returns QEMU's arguments for the NICs at one end of the cables, 0
// or 1. The NICs are named nic0, nic1 and so on. Linux runs LACP only on NICs
// that report a speed.
func (p *partner) arguments(end int, model string) []string {
	return cableArguments(p.Cables, end, model)
}

// cableArguments returns QEMU's arguments for the NICs of one machine. Their
// MAC addresses derive from the machine's number.
func cableArguments(cables []*patchCable, machine int, model string) (args []string) {
	for i, c := range cables {
		device := "virtio-net-pci,speed=1000,duplex=full"
		if model != "" {
			args = append(args, "-device", fmt.Sprintf("pcie-root-port,id=slot%d,chassis=%d", i, 100+i))
			device = fmt.Sprintf("%s,bus=slot%d", model, i)
		}
		args = append(args,
			"-netdev", fmt.Sprintf("socket,id=cable%d,udp=%s,localaddr=127.0.0.1:0", i, c.conn.LocalAddr()),
			"-device", fmt.Sprintf("%[3]s,id=nic%[1]d,netdev=cable%[1]d,mac=02:00:00:0b:%02[2]x:%02[1]x,romfile=", i, machine, device))
	}
	return args
}

func (p *partner) close() {
	if p.VM != nil {
		p.Close()
	}
	for _, c := range p.Cables {
		_ = c.conn.Close()
	}
}

// patchCable carries frames, one in each datagram, between the first two that send it one.
type patchCable struct {
	conn   *net.UDPConn
	Silent atomic.Bool // it loses all frames, and both ends keep their link
	// Tap is called with each frame, and must not keep it.
	Tap atomic.Pointer[func(frame []byte)]
}

func newPatchCable() (*patchCable, error) {
	conn, err := net.ListenUDP("udp4", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, err
	}
	_ = conn.SetReadBuffer(4 << 20) // a smaller buffer only loses more frames
	c := &patchCable{conn: conn}
	go c.carry()
	return c, nil
}

func (c *patchCable) carry() {
	var ends []netip.AddrPort
	for frame := make([]byte, 1<<16); ; {
		n, from, err := c.conn.ReadFromUDPAddrPort(frame)
		if err != nil {
			return
		}
		if tap := c.Tap.Load(); tap != nil {
			(*tap)(frame[:n])
		}
		if len(ends) < 2 && !slices.Contains(ends, from) {
			ends = append(ends, from)
		}
		if i := slices.Index(ends, from); i >= 0 && len(ends) == 2 && !c.Silent.Load() {
			_, _ = c.conn.WriteToUDPAddrPort(frame[:n], ends[1-i]) // any cable may lose a frame
		}
	}
}
