package stack

import (
	"context"
	"net/netip"
	"runtime/debug"
	"slices"
	"time"

	"gvisor.dev/gvisor/pkg/tcpip/stack"

	"ringo/network/dhcp"
	"ringo/network/ether"
)

// startDHCP goes on with the lease of the last start, if there is one. The caller holds mu.
func (s *Stack) startDHCP() {
	held := s.config.Lease.Restore()
	if held != nil {
		s.lease = held
		if err := s.update(); err != nil {
			s.config.Log("%v", err)
		}
	}
	s.workers.Go(func() { s.runDHCP(held) })
}

// runDHCP keeps a DHCP client alive. It works beside netstack, since it has no address
// to work with.
func (s *Stack) runDHCP(held *dhcp.Lease) {
	for ; s.life.Err() == nil; held = nil {
		s.askDHCP(held)
		select {
		case <-time.After(restartPause):
		case <-s.life.Done():
		}
	}
}

func (s *Stack) askDHCP(held *dhcp.Lease) {
	defer func() {
		if reason := recover(); reason != nil {
			s.config.Log("the DHCP client has failed and begins again: %v\n%s", reason, debug.Stack())
		}
	}()
	c := dhcp.New(dhcp.Config{
		MAC: s.config.MAC, Name: s.config.Name, Apply: s.apply, Taken: s.taken, Log: s.config.Log, Held: held, Renewed: s.renewed,
		Send: func(frame []byte) {
			s.config.Link.Send([]ether.Frame{{Pieces: [][]byte{frame}, Len: len(frame)}})
		},
	})
	s.client.Store(c)
	defer s.client.Store(nil)
	c.Run(s.life)
}

// fromDHCP takes an answer of a server.
func (s *Stack) fromDHCP(frame []byte) {
	if c := s.client.Load(); c != nil {
		c.Receive(frame)
	}
}

// apply takes a lease, or nil at its end.
func (s *Stack) apply(l *dhcp.Lease) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		return
	}
	s.lease = l
	if err := s.update(); err != nil {
		s.config.Log("%v", err)
	}
	if s.config.Leased != nil {
		s.config.Leased()
	}
}

// renewed takes a lease that differs from the last one only in its times.
func (s *Stack) renewed(l *dhcp.Lease) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lease = l
}

// Lease returns the node's lease from DHCP, for Config.Lease; nil if it has none.
func (s *Stack) Lease() *dhcp.SavedLease {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lease.Save()
}

// announce logs static addresses, and those that another machine has too. With arp it tells the
// neighbours of the others.
func (s *Stack) announce(addresses []netip.Prefix, arp bool) {
	for _, a := range addresses {
		s.config.Log("the node has the address %v", a)
	}
	for _, a := range addresses {
		if a.Addr().Is6() {
			continue // netstack looks itself before it uses one
		}
		if by, taken := s.taken(s.life, a.Addr()); taken {
			s.config.Log("the address %v belongs to the machine %s too: give one of them another, or connections to both break", a.Addr(), by)
		} else if arp && s.life.Err() == nil {
			frame := gratuitousARP(s.config.MAC, a.Addr())
			s.config.Link.Send([]ether.Frame{{Pieces: [][]byte{frame}, Len: len(frame)}})
		}
	}
}

// gratuitousARP is a request whose sender and target are both the address.
func gratuitousARP(mac ether.MAC, a netip.Addr) []byte {
	frame := make([]byte, 60) // the smallest one
	copy(frame, slices.Concat(ether.Broadcast[:], mac[:], []byte{8, 6, 0, 1, 8, 0, 6, 4, 0, 1}, mac[:], a.AsSlice(), make([]byte, 6), a.AsSlice()))
	return frame
}

// taken asks the network whether another machine has an IPv4 address.
func (s *Stack) taken(ctx context.Context, a netip.Addr) (by string, taken bool) {
	k := s.now()
	result := make(chan stack.DADResult, 1)
	begun := false
	k.guard(func() {
		_, err := k.CheckDuplicateAddress(nic, protocolOf(a), withoutZone(a), func(r stack.DADResult) { result <- r })
		begun = err == nil
	})
	if !begun {
		return "", false
	}
	select {
	case r := <-result:
		if d, ok := r.(*stack.DADDupAddrDetected); ok {
			return d.HolderLinkAddress.String(), true
		}
	case <-time.After(probeTime): // netstack was restarted meanwhile
	case <-ctx.Done():
	}
	return "", false
}

// probeTime is more than netstack waits for who has an address.
const probeTime = 5 * time.Second
