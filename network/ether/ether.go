package ether

import "fmt"

// MAC is a hardware address.
type MAC [6]byte

// Broadcast is the address of all.
var Broadcast = MAC{0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF}

// IsGroup reports whether the address is one of several receivers.
func (m MAC) IsGroup() bool { return m[0]&1 != 0 }

// String writes the address as people do.
func (m MAC) String() string {
	return fmt.Sprintf("%02x:%02x:%02x:%02x:%02x:%02x", m[0], m[1], m[2], m[3], m[4], m[5])
}

// Segmentation says how a frame that is larger than the link takes is to be cut.
type Segmentation uint8

const (
	Whole Segmentation = iota // not at all
	TCP4
	TCP6
	UDP // UDP segmentation (USO)
)

// Offload is what the sender has left to do for whoever has hardware for it, or
// for the last one who needs the frame as it is on a wire.
type Offload struct {
	// Checksum: the 16 bits at CsumStart+CsumOffset hold the sum of the pseudo-header, and the sum over all from
	// CsumStart on belongs there. It must be a TCP or UDP checksum; package network/packet refuses others.
	Checksum   bool
	CsumStart  uint16
	CsumOffset uint16
	// Valid: the checksums were found right.
	Valid bool
	// Segment cuts the payload behind HeaderLen bytes into pieces of SegmentSize, and
	// needs Checksum. HeaderLen is a hint until package network/packet has checked
	// the frame.
	Segment     Segmentation
	HeaderLen   uint16
	SegmentSize uint16
}

// Frame is an Ethernet frame without its FCS. Pieces begin with the destination
// address; an 802.1Q tag is part of them. The first piece holds at least the 14
// bytes of the header, and 18 if there is a tag. The bytes may be a guest's,
// which can change them at any time: what is checked is copied first.
type Frame struct {
	Pieces [][]byte
	Len    int // of all pieces together
	Offload
	// Priority lets it take the room that a NIC keeps for the node's own frames. Only the switch sets it.
	Priority bool
	// Routed says that the node's NAT router forwards the frame for a guest. It gets no priority, and keeps Valid.
	Routed bool
	// Checked says that package network/packet has validated Offload, and that the headers are a copy that no guest can
	// change.
	Checked bool
	// Flow is the sender's hash of its connection, the same for all its frames; 0 is unknown.
	Flow uint32
}

// Features are what a port takes as it is. What it does not take must be done
// before Send (package network/offload).
type Features struct {
	Checksum bool
	TCP4     bool
	TCP6     bool
	UDP      bool
	MTU      int // of the payload: 1500, or more with jumbo frames
}

// Port is the way into something that takes frames.
type Port interface {
	// Send hands over frames in order and says how many were taken; for the
	// others there was no room. It does not wait. The frames and all that they
	// point to are the caller's again when it returns. Several goroutines may
	// call.
	Send(batch []Frame) int
	// Features tells what it takes.
	Features() Features
}

// Rated is a Link that may know its speed.
type Rated interface {
	// Speed returns the speed in Mbit/s, or 0 if it is unknown.
	Speed() int
}

// Link is a port with an end of its own, such as a NIC or a port of
// the switch: it gives frames too.
type Link interface {
	Port
	// Connect says where frames that come in go to, and nil that they are
	// dropped. When it returns the one before gets no more.
	Connect(to Port)
	// Up reports whether the other end is there. OnChange says whom to call after each
	// change, on any goroutine, instead of the one before; nil is nobody. The call is
	// made with nothing locked that the link's methods wait for.
	Up() bool
	OnChange(f func())
	Close() error
}

// Restarter is a Port that outlives a panic in its Send. Whoever catches that panic sends it nothing more, and calls
// Restart. The port then makes itself anew, and connects again. Restart does not block.
type Restarter interface {
	Restart(reason any, stack []byte)
}
