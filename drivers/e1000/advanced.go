package e1000

import (
	"ringo/network/ether"
	"ringo/network/packet"
)

// The igb family uses advanced descriptors. They differ from legacy descriptors only in what this file defines.

var advancedWriteBack = writeBack{length: 32, done: 1 << 0, last: 1 << 1, errors: 1 << 31, summed: 1 << 5, wrong: 3 << 29}

// Second word of a transmit descriptor.
const (
	advContext = 2 << 20 // types
	advData    = 3 << 20
	advTSE     = 1 << 31
	advPAYLEN  = 1 << 46 // the length of the frame, or of its payload with segmentation
)

// Words of a context.
const (
	advIPLEN  = 1 << 0
	advMACLEN = 1 << 9

	advIPv4  = 1 << 10
	advTCP   = 1 << 11 // L4T; 0 is UDP
	advL4LEN = 1 << 40
)

const csumOffsetTCP = 16

// headers is the context with the headers' lengths. The card sums up what is behind them,
// and knows by the protocol where to put it. A tag counts as a part of the IP header, which
// makes no difference to that.
func headers(o ether.Offload) context {
	c := context{packet.HeaderSize*advMACLEN | uint64(o.CsumStart-packet.HeaderSize)*advIPLEN, txDEXT | advContext}
	if o.CsumOffset == csumOffsetTCP {
		c[1] |= advTCP
	}
	return c
}

// advancedSegments is the context for TCP segmentation.
func advancedSegments(p *packet.Packet) context {
	c := context{
		uint64(p.Network)*advMACLEN | uint64(int(p.CsumStart)-p.Network)*advIPLEN,
		txDEXT | advContext | advTCP | uint64(p.HeaderLen-p.CsumStart)*advL4LEN | uint64(p.SegmentSize)*contextMSS,
	}
	if p.Segment == ether.TCP4 {
		c[1] |= advIPv4
	}
	return c
}
