package dns

import (
	"context"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"
)

const idleTime = 10 * time.Second // of a guest's connection

// Server is the name server of one network. Its fields and its domains are set before it serves.
type Server struct {
	Subnet netip.Prefix
	Hosts  Hosts
	// Upstreams returns the node's servers, the preferred one first.
	Upstreams func() []Upstream
	// Go runs a function on a new goroutine.
	Go func(func())

	domains   atomic.Pointer[[]string]
	preferred atomic.Uint32 // the index of the upstream that has answered last
	counts    struct{ queries, failed atomic.Uint64 }
	limits    limits
}

// SetDomains says in which domains the VMs have their names, at least one, in lower case. Reverse lookups give the first.
func (s *Server) SetDomains(domains ...string) { s.domains.Store(&domains) }

// Stats count queries.
type Stats struct {
	Queries uint64
	Failed  uint64 // no upstream has answered
	Dropped uint64 // queries and connections refused because too many were open
}

// Stats returns the counters.
func (s *Server) Stats() Stats {
	return Stats{s.counts.queries.Load(), s.counts.failed.Load(), s.limits.dropped.Load()}
}

// vmAt returns the VM that a query comes from.
func (s *Server) vmAt(from net.Addr) string {
	source, _ := netip.ParseAddrPort(from.String()) // an unparsable address belongs to no VM
	return s.Hosts.VMAt(source.Addr().Unmap())
}

// resolve handles a guest's message as far as it can without an upstream server. It returns either the answer or the
// query to forward. For a message that gets no answer it returns neither.
func (s *Server) resolve(message []byte) (answer []byte, forward *query) {
	q, c := readQuery(message)
	if q == nil {
		return nil, nil
	}
	s.counts.queries.Add(1)
	if c != noError {
		return q.answer(c, 0), nil
	}
	if answer = s.local(q); answer != nil {
		return answer, nil
	}
	return nil, q
}

// ServeUDP answers until c fails. ctx ends the forwarded queries.
func (s *Server) ServeUDP(ctx context.Context, c net.PacketConn) {
	for b := make([]byte, maxDatagram); ; {
		n, from, err := c.ReadFrom(b)
		if err != nil {
			return
		}
		answer, q := s.resolve(slices.Clone(b[:n]))
		if answer != nil {
			_, _ = c.WriteTo(answer, from) // the guest asks again
		}
		if q == nil {
			continue
		}
		s.limits.schedule(s.vmAt(from), func(done func()) {
			s.Go(func() {
				defer done()
				_, _ = c.WriteTo(s.forward(ctx, "udp", q), from)
			})
		})
	}
}

// ServeTCP answers until l fails. ctx ends the connections.
func (s *Server) ServeTCP(ctx context.Context, l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		done := s.limits.admitConnection(s.vmAt(c.RemoteAddr()))
		if done == nil {
			abort(c)
			continue
		}
		s.Go(func() {
			defer done()
			defer context.AfterFunc(ctx, func() { abort(c) })()
			if s.serve(ctx, c) == io.EOF {
				_ = c.Close()
			} else {
				abort(c)
			}
		})
	}
}

// serve answers the queries of a connection, one after the other.
func (s *Server) serve(ctx context.Context, c net.Conn) error {
	for {
		_ = c.SetReadDeadline(time.Now().Add(idleTime))
		message, err := readFramed(c, maxDatagram)
		if err != nil {
			return err
		}
		answer, q := s.resolve(message)
		if q != nil {
			answer = s.forward(ctx, "tcp", q)
		}
		if answer == nil {
			return errMessage
		}
		_ = c.SetWriteDeadline(time.Now().Add(idleTime))
		if _, err := c.Write(framed(answer)); err != nil {
			return err
		}
	}
}

// abort resets a connection, so that it leaves no state behind. Guests decide how many connections there are.
func abort(c net.Conn) {
	if l, ok := c.(interface{ SetLinger(int) error }); ok {
		_ = l.SetLinger(0)
	}
	_ = c.Close()
}
