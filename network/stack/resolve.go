package stack

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"time"
)

// secondOpinion is how long a lookup waits for the other servers after one has denied that the name exists. A public
// server may be faster than the one that knows the local names.
const secondOpinion = 3 * time.Second

// errNoDNS: nobody has told of a name server.
var errNoDNS = errors.New("the node knows no DNS server; give networks[].dns in ringo.yaml")

// Lookup gives the addresses of a name, or the address itself if it is one. It asks all servers at once, and takes the
// first that has an address.
func (s *Stack) Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{a.Unmap()}, nil
	}
	servers := s.DNS()
	if len(servers) == 0 {
		return nil, &net.DNSError{Err: errNoDNS.Error(), Name: host}
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan lookupAnswer, len(servers))
	for _, server := range servers {
		go func() { answers <- s.lookupAt(ctx, server, host) }()
	}
	var failure error
	var enough <-chan time.Time
	for range servers {
		select {
		case a := <-answers:
			if a.err == nil {
				return a.list, nil
			}
			if enough == nil {
				failure = a.err
			}
			if e, ok := errors.AsType[*net.DNSError](a.err); ok && e.IsNotFound && enough == nil {
				enough = time.After(secondOpinion)
			}
		case <-enough:
			return nil, failure
		}
	}
	return nil, failure
}

type lookupAnswer struct {
	list []netip.Addr
	err  error
}

// lookupAt asks one server, until ctx ends.
func (s *Stack) lookupAt(ctx context.Context, server netip.Addr, host string) lookupAnswer {
	at := netip.AddrPortFrom(server, 53)
	resolver := net.Resolver{
		PreferGo: true,
		Dial: func(query context.Context, network, _ string) (net.Conn, error) {
			if err := ctx.Err(); err != nil {
				return nil, err
			}
			c, err := s.dial(query, network, at)
			if err == nil { // the resolver would wait for a silent server until its own deadline
				context.AfterFunc(ctx, func() { _ = c.Close() })
			}
			return c, err
		},
	}
	list, err := resolver.LookupNetIP(ctx, "ip", host)
	if e, ok := errors.AsType[*net.DNSError](err); ok {
		named := *e
		named.Server = at.String() // the resolver names the one that it meant to dial
		err = &named
	}
	for i := range list {
		list[i] = list[i].Unmap()
	}
	return lookupAnswer{list, err}
}
