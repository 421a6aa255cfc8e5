package e1000

import (
	"ringo/network/ether"
	"ringo/network/packet"
)

// Descriptors have two words of 64 bits. In the first is an address, or what a
// context says of checksums.

// writeBack is where a card says in the second word of a receive descriptor what has come.
type writeBack struct {
	length uint8  // the first of its 16 bits
	done   uint64 // DD: the card is through with the descriptor
	last   uint64 // EOP: the frame ends here
	errors uint64 // the frame is broken
	summed uint64 // a TCP or UDP checksum was summed up
	wrong  uint64 // a checksum is wrong, or summed is not to be believed
}

var (
	legacyWriteBack = writeBack{done: 1 << 32, last: 1 << 33, errors: 0x97 << 40, summed: 3 << 36, wrong: 3<<45 | 1<<34}
	// The 82574L needs extended descriptors for RSS.
	extendedWriteBack = writeBack{length: 32, done: 1 << 0, last: 1 << 1, errors: 0x97 << 24, summed: 3 << 4, wrong: 3 << 29}
)

// Second word of a transmit descriptor.
const (
	txData = 1 << 20 // the type, but for the igb family; 0 is a context
	txEOP  = 1 << 24
	txIFCS = 1 << 25 // the card adds the FCS
	txTSE  = 1 << 26 // TCP segmentation; not there in the igb family
	txRS   = 1 << 27 // it says when it is through
	txDEXT = 1 << 29 // not of the oldest kind
	txDD   = 1 << 32
	txIXSM = 1 << 40 // with the checksum of the IPv4 header
	txTXSM = 1 << 41 // with the checksum that the context says
)

// Second word of a context.
const (
	contextTCP    = 1 << 24
	contextIPv4   = 1 << 25
	contextHDRLEN = 1 << 40
	contextMSS    = 1 << 48 // the igb family has it there too
)

// context is a descriptor that says where the checksums are of all frames until the next
// one, or how one frame is cut.
type context [2]uint64

// sums is the context with where to sum up from (TUCSS) and where to put it (TUCSO).
func sums(o ether.Offload) context {
	return context{uint64(uint8(o.CsumStart))<<32 | uint64(uint8(o.CsumStart+o.CsumOffset))<<40, txDEXT}
}

// segments is the context for TCP segmentation.
func segments(p *packet.Packet) context {
	c := sums(p.Offload)
	c[0] |= uint64(p.Network) // IPCSS
	c[1] |= uint64(p.Len-int(p.HeaderLen)) | contextTCP | txTSE | uint64(p.HeaderLen)*contextHDRLEN | uint64(p.SegmentSize)*contextMSS
	if p.Segment == ether.TCP4 {
		c[0] |= uint64(p.Network+ipv4Checksum)<<8 | uint64(p.CsumStart-1)<<16 // IPCSO, IPCSE
		c[1] |= contextIPv4
	}
	return c
}
