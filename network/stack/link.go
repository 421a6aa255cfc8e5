package stack

import (
	"sync"

	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/header"
	"gvisor.dev/gvisor/pkg/tcpip/stack"

	"ringo/network/ether"
)

// maxSegmentation is the largest packet that netstack leaves to the link to cut.
const maxSegmentation = 0xFFFF

// link is netstack's way out: a packet goes to the port in the call of its sender.
type link struct {
	port    ether.Port
	mac     ether.MAC
	takes   ether.Features
	counts  *counts
	batches sync.Pool // of *batch

	mu sync.Mutex
	in stack.NetworkDispatcher
}

// batch is what one call to the port needs.
type batch struct{ frames []ether.Frame }

func newLink(port ether.Port, mac ether.MAC, c *counts) *link {
	l := &link{port: port, mac: mac, takes: port.Features(), counts: c}
	l.batches.New = func() any { return new(batch) }
	return l
}

// WritePackets hands packets to the port. What it has no room for is lost, and who
// sent it gets to know.
func (l *link) WritePackets(list stack.PacketBufferList) (int, tcpip.Error) {
	b := l.batches.Get().(*batch)
	for _, p := range list.AsSlice() {
		b.frames = append(b.frames, frameOf(p))
	}
	taken := l.port.Send(b.frames)
	for i := range b.frames[:taken] {
		l.counts.sent.add(b.frames[i].Len)
	}
	l.counts.unsent.Add(uint64(len(b.frames) - taken))
	short := taken < len(b.frames)
	clear(b.frames)
	b.frames = b.frames[:0]
	l.batches.Put(b)
	if short {
		return taken, &tcpip.ErrNoBufferSpace{}
	}
	return taken, nil
}

// frameOf describes a packet without copying it.
func frameOf(p *stack.PacketBuffer) ether.Frame {
	f := ether.Frame{Pieces: p.AsSlices(), Len: p.Size()}
	gso := &p.GSOOptions
	if gso.Type == stack.GSONone || !gso.NeedsCsum {
		return f
	}
	start := len(p.LinkHeader().Slice()) + len(p.NetworkHeader().Slice())
	f.Checksum, f.CsumStart, f.CsumOffset = true, uint16(start), gso.CsumOffset
	if p.Data().Size() > int(gso.MSS) {
		f.Segment = ether.TCP4
		if gso.Type == stack.GSOTCPv6 {
			f.Segment = ether.TCP6
		}
		f.HeaderLen, f.SegmentSize = uint16(start+len(p.TransportHeader().Slice())), gso.MSS
	}
	return f
}

// SupportedGSO leaves cutting and checksums of TCP to a port that takes all of it.
func (l *link) SupportedGSO() stack.SupportedGSO {
	if l.takes.Checksum && l.takes.TCP4 && l.takes.TCP6 {
		return stack.HostGSOSupported
	}
	return stack.GSONotSupported
}

// GSOMaxSize is the largest packet of that kind.
func (*link) GSOMaxSize() uint32 { return maxSegmentation }

// Capabilities: what comes in was checked here (admit.go).
func (*link) Capabilities() stack.LinkEndpointCapabilities {
	return stack.CapabilityRXChecksumOffload | stack.CapabilityResolutionRequired
}

// AddHeader writes the Ethernet header.
func (l *link) AddHeader(p *stack.PacketBuffer) {
	header.Ethernet(p.LinkHeader().Push(header.EthernetMinimumSize)).Encode(&header.EthernetFields{
		SrcAddr: l.LinkAddress(), DstAddr: p.EgressRoute.RemoteLinkAddress, Type: p.NetworkProtocolNumber,
	})
}

// ParseHeader reads the Ethernet header.
func (*link) ParseHeader(p *stack.PacketBuffer) bool {
	_, ok := p.LinkHeader().Consume(header.EthernetMinimumSize)
	return ok
}

// Attach tells where packets that come in go to.
func (l *link) Attach(d stack.NetworkDispatcher) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.in = d
}

func (l *link) dispatcher() stack.NetworkDispatcher {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.in
}

// The remaining methods of stack.LinkEndpoint. The address and the MTU come from the port, and netstack never changes
// them.
func (l *link) IsAttached() bool                      { return l.dispatcher() != nil }
func (l *link) MTU() uint32                           { return uint32(l.takes.MTU) }
func (*link) SetMTU(uint32)                           {}
func (*link) MaxHeaderLength() uint16                 { return header.EthernetMinimumSize }
func (l *link) LinkAddress() tcpip.LinkAddress        { return tcpip.LinkAddress(l.mac[:]) }
func (*link) SetLinkAddress(tcpip.LinkAddress)        {}
func (*link) ARPHardwareType() header.ARPHardwareType { return header.ARPHardwareEther }
func (*link) Wait()                                   {}
func (*link) Close()                                  {}
func (*link) SetOnCloseAction(func())                 {}

var (
	_ stack.LinkEndpoint = (*link)(nil)
	_ stack.GSOEndpoint  = (*link)(nil)
)
