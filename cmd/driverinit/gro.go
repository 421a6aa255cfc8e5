package main

import (
	"log"

	"github.com/vishvananda/netlink"
)

const (
	bufferFragments = 17 // CONFIG_MAX_SKB_FRAGS
	fragmentSize    = 4096
	standardMTU     = 1500
	tcpHeaders      = 52 // of IPv4, and of TCP with timestamps
)

// groSize returns the size below which merged frames of a network fit one socket buffer. GRO would go on
// with a list of buffers, which virtio-net does not take, so Linux would segment the frame again.
func groSize(mtu int) int {
	mtu = max(mtu, standardMTU)
	frames := bufferFragments / ((mtu + fragmentSize - 1) / fragmentSize)
	return min(frames*(mtu-tcpHeaders)+2*tcpHeaders, 1<<16)
}

// limitGRO applies groSize, unless it is in force.
func (p *port) limitGRO(mtu int) {
	size := groSize(mtu)
	if size == p.groSize {
		return
	}
	p.groSize = size
	if err := netlink.LinkSetGROMaxSize(&netlink.Device{Index: p.ifindex}, size); err != nil {
		log.Printf("%s: GRO has no limit: %v", p.Driver, err)
	}
}
