package tcp

import (
	"context"
	"crypto/rand"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/memory/budget"
	"ringo/network/ether"
	"ringo/network/packet"
)

// The ports that Dial uses, and from which a Listener takes connections.
const FirstPort, LastPort = 10000, 15999

// Why a connection ends or does not begin.
var (
	ErrRefused     = errors.New("connection was refused")
	ErrReset       = errors.New("connection reset by peer")
	ErrTimeout     = errors.New("connection timed out")
	ErrUnreachable = errors.New("no route to host")
	errAborted     = errors.New("connection was aborted")
	errShutdown    = errors.New("connection is closed for sending")
	errNoPort      = errors.New("all local ports are in use")
	errFailed      = errors.New("connection lost: TCP has failed inside Ringo")
)

// Router knows the host's addresses and neighbours.
type Router interface {
	// Owns reports whether an address is one of the host's.
	Owns(local netip.Addr) bool
	// NextHop finds where frames for an address go. It may wait for some seconds.
	NextHop(ctx context.Context, local, remote netip.Addr) (ether.MAC, error)
}

// Config says what a Host is.
type Config struct {
	// Link must take frames that need a checksum and segmentation.
	Link   ether.Port
	MAC    ether.MAC
	Router Router
	// Account is charged for what connections need at least; whoever dials or accepts bounds their
	// number. Larger buffers come out of Dialed and Accepted. All may be nil.
	Account, Dialed, Accepted *budget.Account
	// Failed gets a panic, which has ended one connection. Without it the panic goes on.
	Failed func(reason any, stack []byte)
	// Warn is told of a fault in the network that the administrator should repair. It may be nil.
	Warn func(format string, args ...any)
}

// Host has the connections of one link.
type Host struct {
	config Config
	mtu    int
	began  time.Time
	secret [32]byte // of SYN cookies
	seed   uint64   // of hashes

	// Buckets and listeners are replaced, never changed, so segments find them without a lock.
	buckets   [256]atomic.Pointer[[]*Conn]
	listeners atomic.Pointer[[]*Listener]
	mu        sync.Mutex // serializes replacements, and guards closed
	closed    bool

	nextWarning atomic.Int64 // by now
	counts      struct{ open, locked, malformed, retransmitted, timeouts atomic.Uint64 }
}

// Stats are a host's counters.
type Stats struct {
	Open          uint64 // connections now
	SharedLocks   uint64 // how often the only lock that connections share was taken
	Malformed     uint64 // segments with a wrong header or checksum
	Retransmitted uint64 // bytes
	Timeouts      uint64 // of the retransmission timer
}

// NewHost makes a host without connections.
func NewHost(c Config) *Host {
	h := &Host{config: c, mtu: c.Link.Features().MTU, began: time.Now(), seed: random() | 1}
	_, _ = rand.Read(h.secret[:]) // never fails
	h.listeners.Store(new([]*Listener))
	return h
}

// random is unpredictable.
func random() uint64 {
	var p [8]byte
	_, _ = rand.Read(p[:])
	return be.Uint64(p[:])
}

func (h *Host) now() time.Duration { return time.Since(h.began) }

// HasConn reports whether the host has a connection between two ends.
func (h *Host) HasConn(local, remote netip.AddrPort) bool {
	k := keyOf(local, remote)
	return h.find(&k) != nil
}

// Stats returns the counters.
func (h *Host) Stats() Stats {
	c := &h.counts
	return Stats{c.open.Load(), c.locked.Load(), c.malformed.Load(), c.retransmitted.Load(), c.timeouts.Load()}
}

// Input takes the frames that are for connections and listeners of this host, and calls other for the
// rest. It may send, and may be called from within the link's Send and by several goroutines.
func (h *Host) Input(frames []ether.Frame, other func(*ether.Frame)) {
	var s segment
	for len(frames) > 0 {
		f := &frames[0]
		if !h.open(&s, f) {
			other(f)
		} else if s.protocol != packet.ProtocolTCP {
			h.icmp(&s, f)
			other(f)
		} else if c := h.find(&s.key); c != nil {
			frames = frames[c.input(&s, frames):]
			continue
		} else if c, taken := h.handshake(&s, f); c != nil {
			continue // with the same frame, which may have data
		} else if !taken {
			other(f)
		}
		frames = frames[1:]
	}
}

func (h *Host) open(s *segment, f *ether.Frame) bool {
	return s.open(f) && ether.MAC(f.Pieces[0]) == h.config.MAC
}

func (h *Host) hash(k *key) uint32 {
	a := &k.addresses
	x := ((a[0]^a[2])*h.seed + (a[1] ^ a[3])) * h.seed
	return uint32((x ^ uint64(k.ports)) * h.seed >> 32)
}

func (h *Host) bucket(k *key) *atomic.Pointer[[]*Conn] { return &h.buckets[h.hash(k)>>24] }

func (h *Host) find(k *key) *Conn {
	for _, c := range listOf(h.bucket(k)) {
		if c.key.equal(k) {
			return c
		}
	}
	return nil
}

func listOf[T any](p *atomic.Pointer[[]T]) []T {
	if list := p.Load(); list != nil {
		return *list
	}
	return nil
}

func addTo[T any](p *atomic.Pointer[[]T], v T) {
	list := append(slices.Clip(listOf(p)), v)
	p.Store(&list)
}

func removeFrom[T comparable](p *atomic.Pointer[[]T], v T) {
	list := slices.DeleteFunc(slices.Clone(listOf(p)), func(o T) bool { return o == v })
	p.Store(&list)
}

func (h *Host) lock() {
	h.counts.locked.Add(1)
	h.mu.Lock()
}

// add enters a connection; false if there is one with its key, or the host is closed.
func (h *Host) add(c *Conn) bool {
	h.lock()
	defer h.mu.Unlock()
	if h.closed || h.find(&c.key) != nil {
		return false
	}
	addTo(h.bucket(&c.key), c)
	h.counts.open.Add(1)
	return true
}

func (h *Host) remove(c *Conn) {
	h.lock()
	defer h.mu.Unlock()
	removeFrom(h.bucket(&c.key), c)
	h.counts.open.Add(^uint64(0))
}

func (h *Host) markClosed() {
	h.lock()
	defer h.mu.Unlock()
	h.closed = true
}

// Close resets all connections, and closes the listeners.
func (h *Host) Close() {
	h.markClosed()
	for _, l := range listOf(&h.listeners) {
		_ = l.Close()
	}
	for i := range h.buckets {
		for _, c := range listOf(&h.buckets[i]) {
			c.do(func(time.Duration) { c.abort(errAborted) })
		}
	}
}
