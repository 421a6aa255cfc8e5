package heartbeat

import (
	"math/rand/v2"
	"net"
	"sync"
	"time"
)

// Config says where heartbeats go.
type Config struct {
	Socket Socket // closed by Close
	// Resolve converts a node's address for the socket. An address that fails is not measured.
	Resolve func(address string) (net.Addr, error)
	// Changed is called when a link is lost and when it recovers. It must not call the Service.
	Changed func(Link)
}

// Socket is the part of net.PacketConn that heartbeats need.
type Socket interface {
	ReadFrom(b []byte) (n int, from net.Addr, err error)
	WriteTo(b []byte, to net.Addr) (int, error)
	Close() error
}

// Service exchanges heartbeats with other nodes. Any goroutine may use it.
type Service struct {
	c    Config
	end  chan struct{}
	work sync.WaitGroup

	mu sync.Mutex // protects m
	m  *Monitor
}

// minSleep is the shortest sleep of the sender, so that heartbeats due at almost the same time
// are sent together.
const minSleep = 10 * time.Millisecond

// Start starts a service that has no peers yet.
func Start(c Config) *Service {
	b := &Service{c: c, end: make(chan struct{}), m: New(rand.New(rand.NewPCG(rand.Uint64(), rand.Uint64())), c.Changed)}
	b.work.Go(b.send)
	b.work.Go(b.receive)
	return b
}

// Close stops the service.
func (b *Service) Close() {
	close(b.end)
	_ = b.c.Socket.Close()
	b.work.Wait()
}

func (b *Service) send() {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-b.end:
			return
		}
		b.mu.Lock()
		due := b.m.Tick(time.Now())
		next := b.m.Next()
		b.mu.Unlock()
		for _, p := range due {
			if to, err := b.c.Resolve(p.Address); err == nil {
				_, _ = b.c.Socket.WriteTo(p.Data, to) // a failure counts as a lost packet
			}
		}
		timer.Reset(max(minSleep, time.Until(next)))
	}
}

func (b *Service) receive() {
	data := make([]byte, Size+1)
	for {
		n, from, err := b.c.Socket.ReadFrom(data)
		if err != nil {
			select {
			case <-time.After(Interval):
				continue
			case <-b.end:
				return
			}
		}
		b.mu.Lock()
		reply := b.m.Receive(time.Now(), data[:n])
		b.mu.Unlock()
		if reply != nil {
			_, _ = b.c.Socket.WriteTo(reply, from)
		}
	}
}

// SetPeers sets the addresses of the other nodes. It returns the peers to which a connection should
// be opened, to get keys.
func (b *Service) SetPeers(addresses map[string][]string) (wanted []string) {
	for name, all := range addresses {
		var known []string
		for _, a := range all {
			if _, err := b.c.Resolve(a); err == nil {
				known = append(known, a)
			}
		}
		addresses[name] = known
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.m.SetPeers(time.Now(), addresses)
	return b.m.NeedConnection()
}

// Connected calls Monitor.Connected.
func (b *Service) Connected(peer string, secret []byte, opened bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.m.Connected(time.Now(), peer, secret, opened)
}

// Revoke calls Monitor.Revoke under the service's lock.
func (b *Service) Revoke(peer string, secret []byte) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.m.Revoke(peer, secret)
}

// Links returns all links, sorted by peer and address.
func (b *Service) Links() []Link {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.m.Links()
}
