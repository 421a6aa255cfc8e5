package main

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"log"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"ringo/internal/driverproto"
	"ringo/internal/linuxinit"
)

const (
	netDir = "/sys/class/net"
	// carrierPoll is the interval at which links are checked. The kernel delays its events for a lost
	// link by up to a second.
	carrierPoll = 100 * time.Millisecond
)

// port is a port of a NIC. It has the same index as its virtio-net device.
type port struct {
	driverproto.Port
	ifindex int
	carrier *os.File
	groSize int // as it was last set

	refusedMTU int // is not tried again, since each attempt may take the link down
}

type ports []*port

// refused has the indexes of the interfaces that could not be joined. An attempt causes events, so it is
// not repeated.
var refused = map[int]bool{}

// servePorts joins the ports to their virtio-net devices, and reports each change.
func servePorts(report func([]driverproto.Port), mtus *toldMTUs) error {
	var all ports
	var last []driverproto.Port
	events := make(chan netlink.LinkUpdate, 64)
	if err := netlink.LinkSubscribe(events, nil); err != nil {
		return err
	}
	if err := all.scan(); err != nil {
		return err
	}
	if len(all) == 0 && len(refused) > 0 {
		return errors.New("no port works")
	}
	for poll := time.Tick(carrierPoll); ; {
		for i, p := range all {
			p.setMTU(int(mtus[i].card.Load()))
			p.limitGRO(int(mtus[i].network.Load()))
		}
		if now := all.status(); last == nil || !slices.Equal(now, last) {
			report(now)
			last = now
		}
		select {
		case <-poll:
		case _, ok := <-events:
			if !ok {
				return errors.New("netlink's events have ended")
			}
			for len(events) > 0 {
				<-events
			}
			if err := all.scan(); err != nil {
				return err
			}
		}
	}
}

func (all ports) status() []driverproto.Port {
	status := make([]driverproto.Port, len(all))
	for i, p := range all {
		var state [1]byte
		_, err := p.carrier.ReadAt(state[:], 0)
		status[i] = p.Port
		status[i].Up = err == nil && state[0] == '1'
	}
	return status
}

// scan joins the ports that are new, or that their driver has registered again after a reset.
func (all *ports) scan() error {
	links, err := netlink.LinkList()
	if err != nil {
		return err
	}
	ids := map[netlink.Link]string{}
	cards := slices.DeleteFunc(slices.Clone(links), func(l netlink.Link) bool {
		dir := filepath.Join(netDir, l.Attrs().Name)
		ids[l] = linkName(dir, "device") + "/" + linuxinit.Attribute(dir, "dev_port")
		return refused[l.Attrs().Index] || l.Attrs().EncapType != "ether" || linkName(dir, "device/subsystem") != "pci"
	})
	// Ringo gives cards the slots from the last one down, so this is the host's order.
	slices.SortFunc(cards, func(a, b netlink.Link) int {
		slotA, restA, _ := strings.Cut(ids[a], ".")
		slotB, restB, _ := strings.Cut(ids[b], ".")
		return cmp.Or(cmp.Compare(slotB, slotA), cmp.Compare(restA, restB))
	})
	for _, card := range cards {
		i := slices.IndexFunc(*all, func(p *port) bool { return p.ID == ids[card] })
		if i < 0 {
			i = len(*all)
		} else if (*all)[i].ifindex == card.Attrs().Index {
			continue
		}
		mac := driverproto.WireMAC(i)
		w := slices.IndexFunc(links, func(l netlink.Link) bool { return bytes.Equal(l.Attrs().HardwareAddr, mac[:]) })
		if w < 0 {
			log.Printf("port %s is not used: the VM has only %d virtio-net devices", ids[card], i)
			continue
		}
		p, err := join(card, links[w])
		if err != nil { // the card's other ports go on
			log.Printf("port %s is not used: %v", ids[card], err)
			refused[card.Attrs().Index] = true
			continue
		}
		p.ID = ids[card]
		if i == len(*all) {
			*all = append(*all, p)
		} else {
			(*all)[i].carrier.Close()
			(*all)[i] = p
		}
	}
	return nil
}

// join forwards all frames between a card's port and a virtio-net device.
func join(card, wire netlink.Link) (*port, error) {
	a := card.Attrs()
	dir := filepath.Join(netDir, a.Name)
	p := &port{ifindex: a.Index, Driver: linkName(dir, "device/driver"), MTU: a.MTU}
	copy(p.MAC[:], a.HardwareAddr)
	if netlink.LinkSetMTU(card, driverproto.MaxMTU) == nil {
		p.MTU = driverproto.MaxMTU
	}
	if hasAdjustableMTU(dir, p.MTU) {
		p.CardMTU = p.MTU
	}
	if err := tune(a.Name); err != nil {
		log.Printf("%s: %v", p.Driver, err)
	}
	for _, way := range [][2]netlink.Link{{card, wire}, {wire, card}} {
		if err := redirect(way[0], way[1]); err != nil {
			return nil, fmt.Errorf("tc: %w", err)
		}
	}
	for _, l := range []netlink.Link{wire, card} {
		if err := errors.Join(netlink.SetPromiscOn(l), netlink.LinkSetUp(l)); err != nil {
			return nil, err
		}
	}
	var err error
	p.carrier, err = os.Open(filepath.Join(dir, "carrier"))
	return p, err
}

// hasAdjustableMTU reports whether Ringo may lower the MTU of an interface from its largest.
func hasAdjustableMTU(interfaceDir string, largest int) bool {
	return largest > standardMTU && !hasVFs(interfaceDir)
}

// setMTU gives the card an MTU, unless that is 0 or in force. A card with a large MTU gives each small frame a page.
func (p *port) setMTU(mtu int) {
	if mtu == 0 || p.CardMTU == 0 || mtu == p.CardMTU || mtu == p.refusedMTU {
		return
	}
	if err := netlink.LinkSetMTU(&netlink.Device{Index: p.ifindex}, mtu); err != nil {
		log.Printf("%s: the card refuses the MTU %d: %v", p.Driver, mtu, err)
		p.refusedMTU = mtu
		return
	}
	p.CardMTU, p.refusedMTU = mtu, 0
}

// redirect sends all that one device receives out of another. Unlike a bridge, it passes LACP and LLDP.
func redirect(from, to netlink.Link) error {
	index, handle := from.Attrs().Index, netlink.MakeHandle(0xffff, 0)
	ingress := &netlink.Ingress{LinkIndex: index, Handle: handle, Parent: netlink.HANDLE_INGRESS}
	_ = netlink.QdiscDel(ingress) // an earlier join may have left this qdisc
	if err := netlink.QdiscAdd(ingress); err != nil {
		return err
	}
	return netlink.FilterAdd(&netlink.MatchAll{
		LinkIndex: index, Parent: handle, Priority: 1, Protocol: unix.ETH_P_ALL,
		Actions: []netlink.Action{netlink.NewMirredAction(to.Attrs().Index)},
	})
}
