package probe

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"ringo/network/ether"
)

// A Path leads from a local address to another address. NextHop is the MAC address of the destination or of a router.
type Path struct {
	From, To netip.Addr
	NextHop  ether.MAC
}

// Echoes is the result of some echo requests.
type Echoes struct {
	// RoundTrips has the round-trip time of each request, or 0 if no reply of its size has come.
	RoundTrips []time.Duration
	// Reached says that the address has replied, even if only to one of the small requests that Echo sends last.
	Reached bool
	// Router is a router that has answered with an error. With TooBig, a request was too large for its next link.
	// Otherwise the address is unreachable.
	Router netip.Addr
	TooBig bool
}

// answer is a reply to a request, or an error about one.
type answer struct {
	sequence, size int
	at             time.Time
	router         netip.Addr
	tooBig         bool
}

// icmpTypes holds the message types of ICMP or of ICMPv6.
type icmpTypes struct{ request, reply, unreachable, expired byte }

func typesOf(a netip.Addr) icmpTypes {
	if a.Is4() {
		return icmpTypes{8, 0, 3, 11}
	}
	return icmpTypes{128, 129, 1, 3}
}

// parseAnswer parses a frame as an answer to one of the requests with the given identifier.
func parseAnswer(frame []byte, path Path, id uint16) (answer, bool) {
	const fragmentationNeeded, packetTooBig = 4, 2
	p, ok := icmpOf(frame)
	if !ok || p.to != path.From {
		return answer{}, false
	}
	a, types, kind := answer{size: p.size, at: time.Now()}, typesOf(path.To), p.message[0]
	a.tooBig = p.to.Is4() && kind == types.unreachable && p.message[1] == fragmentationNeeded || p.to.Is6() && kind == packetTooBig
	if a.tooBig || kind == types.unreachable || kind == types.expired {
		a.router = p.from
		p, ok = parseICMP(p.message[icmpSize:])
		ok = ok && p.to == path.To && p.message[0] == types.request
	} else {
		ok = kind == types.reply && p.from == path.To
	}
	if !ok || be.Uint16(p.message[4:]) != id {
		return answer{}, false
	}
	a.sequence = int(be.Uint16(p.message[6:]))
	return a, true
}

const (
	// trailers is how many small requests follow the real ones. Once a trailer is answered, an unanswered request is
	// known to be lost, and Echo need not wait for all of Patience.
	trailers = 2
	// reordering is how long Echo waits for other replies after a trailer's reply, in addition to one round trip.
	reordering = 200 * time.Millisecond
)

// Echo sends one request of each size, with an interval between them. No size may be below MinSize.
func (h Host) Echo(ctx context.Context, path Path, sizes []int, interval time.Duration) (e Echoes) {
	id, asked := uint16(rand.Uint32()), len(sizes)
	found, stop := watch(h.Wire, func(frame []byte) (answer, bool) { return parseAnswer(frame, path, id) })
	defer stop()
	sizes = slices.Concat(sizes, slices.Repeat([]int{MinSize(path.To)}, trailers))
	var sent []time.Time
	trips := make([]time.Duration, len(sizes))
	take := func(a answer) bool {
		switch {
		case a.sequence >= len(sent):
		case a.router.IsValid():
			e.Router, e.TooBig = a.router, a.tooBig
		case a.size == sizes[a.sequence] && trips[a.sequence] == 0:
			trips[a.sequence], e.Reached = max(a.at.Sub(sent[a.sequence]), 1), true
		}
		return !slices.Contains(trips[:asked], 0)
	}
	for i := 0; i < len(sizes) && ctx.Err() == nil && slices.Contains(trips[:asked], 0); i++ {
		message := make([]byte, icmpSize+sizes[i]-MinSize(path.To))
		message[0] = typesOf(path.To).request
		be.PutUint32(message[4:], uint32(id)<<16|uint32(i))
		sent = append(sent, time.Now())
		h.sendICMP(path.NextHop, path.From, path.To, message)
		collect(ctx, found, interval, take)
	}
	trailer := func() time.Duration { return slices.Max(trips[asked:]) }
	if slices.Contains(trips[:asked], 0) && trailer() == 0 {
		collect(ctx, found, h.Patience, func(a answer) bool { return take(a) || trailer() > 0 })
	}
	if slices.Contains(trips[:asked], 0) && trailer() > 0 {
		collect(ctx, found, reordering+trailer(), take)
	}
	e.RoundTrips = trips[:asked]
	return e
}

// Largest finds the size of the largest echo that is answered, up to size. The caller has checked that the smallest
// echo is.
func (h Host) Largest(ctx context.Context, path Path, size int) int {
	const steps, repeats, interval = 8, 2, 5 * time.Millisecond
	passes, fails := MinSize(path.To), size+1
	for fails-passes > 1 && ctx.Err() == nil {
		var sizes []int
		for i := range steps {
			sizes = append(sizes, fails-1-i*(fails-1-passes)/steps)
		}
		sizes = slices.Compact(sizes)
		all := slices.Repeat(sizes, repeats)
		for i, trip := range h.Echo(ctx, path, all, interval).RoundTrips {
			if trip > 0 {
				passes = max(passes, all[i])
			}
		}
		for _, s := range sizes { // they descend
			if s > passes {
				fails = s
			}
		}
	}
	return passes
}
