package dns

import (
	"context"
	"io"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// The limits on forwarded queries in flight, for each VM and in total. A TCP connection counts as connectionWeight
	// queries.
	maxOfVM, maxInAll = 32, 512
	connectionWeight  = 8

	idleTime = 10 * time.Second // of a guest's connection
)

// Server is the name server of one network. Its fields are set before it serves.
type Server struct {
	Domain string // in lower case
	Subnet netip.Prefix
	Hosts  Hosts
	// Upstreams returns the node's servers, the preferred one first.
	Upstreams func() []Upstream
	// Go runs a function on a new goroutine.
	Go func(func())

	preferred atomic.Uint32 // the index of the upstream that has answered last
	counts    struct{ queries, failed, dropped atomic.Uint64 }

	mu    sync.Mutex
	load  map[string]int // by VM
	total int
}

// Stats count queries.
type Stats struct {
	Queries uint64
	Failed  uint64 // no upstream has answered
	Dropped uint64 // queries and connections refused because too many were open
}

// Stats returns the counters.
func (s *Server) Stats() Stats {
	return Stats{s.counts.queries.Load(), s.counts.failed.Load(), s.counts.dropped.Load()}
}

// admit charges a query or a connection to the VM that has the address from, until done is called. It returns nil if a
// limit is reached. The last quarter of the total is kept for VMs that have nothing open.
func (s *Server) admit(from net.Addr, weight int) (done func()) {
	source, _ := netip.ParseAddrPort(from.String()) // an unparsable address belongs to no VM
	vm := s.Hosts.VMAt(source.Addr().Unmap())
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.load[vm]+weight > maxOfVM || s.total+weight > maxInAll || s.load[vm] > 0 && s.total >= maxInAll-maxInAll/4 {
		s.counts.dropped.Add(1)
		return nil
	}
	if s.load == nil {
		s.load = map[string]int{}
	}
	s.load[vm], s.total = s.load[vm]+weight, s.total+weight
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.load[vm], s.total = s.load[vm]-weight, s.total-weight
		if s.load[vm] == 0 {
			delete(s.load, vm)
		}
	}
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
		if done := s.admit(from, 1); done != nil {
			s.Go(func() {
				defer done()
				_, _ = c.WriteTo(s.forward(ctx, "udp", q), from)
			})
		}
	}
}

// ServeTCP answers until l fails. ctx ends the connections.
func (s *Server) ServeTCP(ctx context.Context, l net.Listener) {
	for {
		c, err := l.Accept()
		if err != nil {
			return
		}
		done := s.admit(c.RemoteAddr(), connectionWeight)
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
