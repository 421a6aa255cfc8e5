package e1000

import (
	"ringo/drivers/nicio"
	"ringo/drivers/pci"
	"ringo/network/ether"
	"ringo/network/packet"
)

// Product IDs of vendor 8086H. Of the igb family, only cards with their own copper PHY are listed.
const (
	vendorIntel    = 0x8086
	product82540EM = 0x100E
	product82545EM = 0x100F // VMware's E1000
	product82574L  = 0x10D3

	product82576         = 0x10C9
	product82576Quad     = 0x10E8
	product82576QuadET2  = 0x1526
	product82576NS       = 0x150A
	productI350          = 0x1521
	productI210          = 0x1533
	productI210Flashless = 0x157B
	productI211          = 0x1539
)

var (
	is8254x = pci.ByID(vendorIntel, product82540EM, product82545EM)
	is82574 = pci.ByID(vendorIntel, product82574L)
	is82576 = pci.ByID(vendorIntel, product82576, product82576Quad, product82576QuadET2, product82576NS)
	isI350  = pci.ByID(vendorIntel, productI350)
	isI210  = pci.ByID(vendorIntel, productI210, productI210Flashless, productI211)
)

// Match is for a row of the table of drivers.
var Match = pci.ByID(vendorIntel, product82540EM, product82545EM, product82574L)

// MatchIGB is for another: cards of the igb family.
func MatchIGB(d *pci.Device) bool { return is82576(d) || isI350(d) || isI210(d) }

// maxPairs is how many pairs of queues a card can be used with.
func maxPairs(d *pci.Device) int {
	switch d.Product {
	case product82540EM, product82545EM:
		return 1
	case product82574L, productI211:
		return 2
	}
	return 4
}

// features is what a card takes.
func features(d *pci.Device) ether.Features {
	cuts := !makesFragments(d)
	return ether.Features{Checksum: true, TCP4: cuts, TCP6: cuts && !is8254x(d), MTU: nicio.MaxMTU}
}

// shortestFrame returns the length to which the driver pads a frame. As in Linux, the PCI Express cards do most of the
// padding themselves. An emulated card may take the driver's padding for payload, and send a wrong TCP checksum.
func shortestFrame(d *pci.Device) int {
	if is8254x(d) {
		return 60
	}
	return 17
}

// writeBackOf is the format of a card's receive descriptors.
func writeBackOf(d *pci.Device) *writeBack {
	switch d.Product {
	case product82540EM, product82545EM:
		return &legacyWriteBack
	case product82574L:
		return &extendedWriteBack
	}
	return &advancedWriteBack
}

// family holds what differs between the cards that Match and MatchIGB accept.
type family struct {
	mask, unmask uint32                           // the registers that disable and enable interrupts
	causes       func(c *card, vector int) uint32 // what is written there

	mrqc      uint32 // turns on RSS, and the hash of TCP over IPv6
	retaShift uint8  // where an entry of the redirection table has its queue

	data     uint64 // type of a transmit descriptor with a frame
	tse      uint64 // its bit for segmentation
	payload  uint64 // what the payload's length is multiplied with there
	context  func(ether.Offload) context
	segments func(*packet.Packet) context

	quiet  func(*card)        // before a reset
	settle func(*card)        // after one, with the rings still to come
	enable func(*card, *ring) // once the card knows where it is
}
