package stack

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"

	"gvisor.dev/gvisor/pkg/tcpip"

	"ringo/network/ether"
)

// watchers are the functions that see each frame that netstack gets.
type watchers struct {
	mu   sync.Mutex // for changes
	list atomic.Pointer[[]*func([]byte)]
}

func (w *watchers) change(f func([]*func([]byte)) []*func([]byte)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var list []*func([]byte)
	if last := w.list.Load(); last != nil {
		list = slices.Clone(*last)
	}
	w.list.Store(new(f(list)))
}

func (w *watchers) show(frame []byte) {
	if list := w.list.Load(); list != nil {
		for _, see := range *list {
			(*see)(frame)
		}
	}
}

// Watch calls see with each frame that arrives, until stop is called. Frames of Bulk connections are left out. The
// frames are not validated. see must not block or keep a frame.
func (s *Stack) Watch(see func(frame []byte)) (stop func()) {
	w := &s.now().watchers
	w.change(func(list []*func([]byte)) []*func([]byte) { return append(list, &see) })
	return func() { w.change(func(list []*func([]byte)) []*func([]byte) { return without(list, &see) }) }
}

// Emit sends a frame as it is.
func (s *Stack) Emit(frame []byte) {
	countingPort{s.config.Link, &s.counts}.Send([]ether.Frame{{Pieces: [][]byte{frame}, Len: len(frame)}})
}

// MAC is the stack's own address.
func (s *Stack) MAC() ether.MAC { return s.config.MAC }

// Route returns the source address and the next hop for packets to an address. The next hop is a router, or the address
// itself.
func (s *Stack) Route(to netip.Addr) (local, nextHop netip.Addr, ok bool) {
	k := s.now()
	k.guard(func() {
		r, err := k.FindRoute(nic, netip.Addr{}, withoutZone(to), protocolOf(to), false)
		if err != nil {
			return
		}
		defer r.Release()
		local, nextHop, ok = r.LocalAddress(), r.NextHop(), true
		if !nextHop.IsValid() {
			nextHop = to
		}
	})
	return local, nextHop, ok
}

// Gateways returns the routers of all routes, whether they are static or learned.
func (s *Stack) Gateways() (all []netip.Addr) {
	for _, r := range s.now().GetRouteTable() {
		if r.Gateway.IsValid() && !slices.Contains(all, r.Gateway) {
			all = append(all, r.Gateway)
		}
	}
	return all
}

// IsRefused reports whether a Dial by TCP has failed because the port is closed.
func IsRefused(err error) bool {
	e, ok := errors.AsType[*net.OpError](err)
	return ok && e.Err.Error() == new(tcpip.ErrConnectionRefused).String()
}
