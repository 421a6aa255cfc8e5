package tcp

import (
	"bytes"
	"context"
	"crypto/sha256"
	"io"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/memory/budget"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/offload"
	"ringo/network/packet"
)

// faults is what a wire does to frames. Shares are from 0 to 1.
type faults struct {
	delay                        time.Duration
	bytesPerSecond               int64 // 0: any
	queue                        time.Duration
	lose, reorder, repeat, spoil float64
	drop                         func(frame []byte) bool
}

// wire is one direction of a link. It cuts frames and writes their checksums, as the switch does.
type wire struct {
	mtu     int
	deliver func(frame []byte)

	mu sync.Mutex
	faults
	random  *rand.Rand
	free    time.Time // when all has left
	due     []arrival
	running bool
	frames  int
}

type arrival struct {
	at    time.Time
	frame []byte
}

func newWire(seed uint64, f faults, deliver func([]byte)) *wire {
	return &wire{mtu: 1500, faults: f, random: rand.New(rand.NewPCG(seed, 1)), deliver: deliver}
}

func (w *wire) set(f faults) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.faults = f
}

func (w *wire) Features() ether.Features {
	return ether.Features{Checksum: true, TCP4: true, TCP6: true, MTU: w.mtu}
}

var batches = sync.Pool{New: func() any { return new(offload.Batch) }}

func (w *wire) Send(frames []ether.Frame) int {
	b := batches.Get().(*offload.Batch)
	defer batches.Put(b)
	b.Begin(bare{w})
	for i := range frames {
		var p packet.Packet
		if err := p.Open(&frames[i]); err != nil {
			panic(err)
		}
		if err := b.Add(&p); err != nil {
			panic(err)
		}
	}
	b.End()
	return len(frames)
}

// bare is a wire without offloads.
type bare struct{ *wire }

func (b bare) Features() ether.Features { return ether.Features{MTU: b.mtu} }

func (b bare) Send(frames []ether.Frame) int {
	for _, f := range frames {
		b.carry(bytes.Join(f.Pieces, nil))
	}
	return len(frames)
}

func (w *wire) carry(frame []byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	happens := func(share float64) bool { return w.random.Float64() < share }
	now := time.Now()
	w.frames++
	if w.free.Before(now) {
		w.free = now
	}
	if w.drop != nil && w.drop(frame) || happens(w.lose) || w.bytesPerSecond != 0 && w.free.Sub(now) > w.queue {
		return
	}
	if w.bytesPerSecond != 0 {
		w.free = w.free.Add(time.Duration(int64(len(frame)) * int64(time.Second) / w.bytesPerSecond))
	}
	if happens(w.spoil) {
		frame[packet.HeaderSize+8+w.random.IntN(len(frame)-packet.HeaderSize-8)] ^= 1 << w.random.IntN(8)
	}
	for again := true; again; again = happens(w.repeat) {
		a := arrival{w.free.Add(w.delay), frame}
		if happens(w.reorder) {
			a.at = a.at.Add(time.Duration(w.random.Int64N(int64(w.delay + time.Millisecond))))
		}
		i := len(w.due)
		for w.due = append(w.due, a); i > 0 && w.due[i-1].at.After(a.at); i-- {
			w.due[i-1], w.due[i] = w.due[i], w.due[i-1]
		}
	}
	if !w.running {
		w.running = true
		go w.run()
	}
}

func (w *wire) run() {
	for {
		w.mu.Lock()
		if w.running = len(w.due) > 0; !w.running {
			w.mu.Unlock()
			return
		}
		a := w.due[0]
		wait := time.Until(a.at)
		if wait <= 0 {
			w.due = w.due[1:]
		}
		w.mu.Unlock()
		if wait > 0 {
			time.Sleep(wait)
		} else {
			w.deliver(a.frame)
		}
	}
}

// router has one address and one neighbour.
type router struct {
	own netip.Addr
	mu  sync.Mutex
	mac ether.MAC
}

func (r *router) Owns(a netip.Addr) bool { return a == r.own }

func (r *router) NextHop(context.Context, netip.Addr, netip.Addr) (ether.MAC, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.mac, nil
}

var (
	macs = [2]ether.MAC{{2, 0, 0, 0, 0, 1}, {2, 0, 0, 0, 0, 2}}
	ip4  = [2]netip.Addr{netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")}
	ip6  = [2]netip.Addr{netip.MustParseAddr("fd00::1"), netip.MustParseAddr("fd00::2")}
)

const port = 443

// pair is two hosts, of which the second listens. A host's wire is the one that it sends to.
type pair struct {
	t        *testing.T
	ip       [2]netip.Addr
	hosts    [2]*Host
	wires    [2]*wire
	routers  [2]*router
	accounts [2]*budget.Account
	listener *Listener
}

const sharedBudget = 24 << 20

// newPair is for a synctest bubble. In the end all memory must have been given back.
func newPair(t *testing.T, seed uint64, ip [2]netip.Addr, f faults) *pair {
	p := &pair{t: t, ip: ip}
	for i := range p.hosts {
		p.wires[i] = newWire(2*seed+uint64(i), f, func(frame []byte) { p.give(1-i, frame) })
		p.routers[i], p.accounts[i] = &router{own: ip[i], mac: macs[1-i]}, budget.Fixed(1<<40)
		shared := budget.Capped(p.accounts[i], sharedBudget)
		p.hosts[i] = NewHost(Config{Link: p.wires[i], MAC: macs[i], Router: p.routers[i], Account: p.accounts[i], Dialed: shared, Accepted: shared})
	}
	p.listener = p.hosts[1].Listen(port)
	t.Cleanup(func() {
		require.NoError(t, p.listener.Close())
		time.Sleep(orphanTime + lingerTime)
		for i, h := range p.hosts {
			require.Zero(t, h.Stats().Open, "host %d", i)
			require.Zero(t, p.accounts[i].Used(), "host %d", i)
		}
	})
	return p
}

// give delivers a frame in pieces, as the switch does, and reports whether the host has taken it.
func (p *pair) give(to int, frame []byte) (taken bool) {
	f := nettest.Frame(frame)
	if len(frame) > packet.HeadSize {
		f = nettest.Frame(frame, packet.HeadSize)
	}
	taken = true
	p.hosts[to].Input([]ether.Frame{f}, func(*ether.Frame) { taken = false })
	return taken
}

func (p *pair) dial() (*Conn, error) {
	return p.hosts[0].Dial(p.t.Context(), p.ip[0], netip.AddrPortFrom(p.ip[1], port))
}

// connect sends a byte too, since the listener keeps nothing by which it could repeat its SYN.
func (p *pair) connect() (a, b *Conn) {
	a, err := p.dial()
	require.NoError(p.t, err)
	p.t.Cleanup(func() { _ = a.Close() })
	_, err = a.Write([]byte{1})
	require.NoError(p.t, err)
	b, err = p.listener.Accept()
	require.NoError(p.t, err)
	p.t.Cleanup(func() { _ = b.Close() })
	_, err = b.Read(make([]byte, 1))
	require.NoError(p.t, err)
	return a, b
}

type halfCloser interface {
	net.Conn
	CloseWrite() error
}

// stream sends random bytes in writes and reads of all sizes, to the end of the stream.
func stream(t *testing.T, from, to halfCloser, seed uint64, size int) {
	sent, got, done := sha256.New(), sha256.New(), make(chan error, 1)
	sizeOf := func(r *rand.Rand) int { return 1 + r.IntN(1<<(4+r.IntN(15))) }
	go func() {
		source, buffer := rand.NewChaCha8([32]byte{byte(seed)}), make([]byte, 1<<18)
		r := rand.New(source)
		for left := size; left > 0; {
			p := buffer[:min(left, sizeOf(r))]
			_, _ = source.Read(p)
			sent.Write(p)
			if _, err := from.Write(p); err != nil {
				done <- err
				return
			}
			left -= len(p)
		}
		done <- from.CloseWrite()
	}()
	r, buffer, total := rand.New(rand.NewPCG(seed, 2)), make([]byte, 1<<18), 0
	for {
		p, err := read(to, buffer[:sizeOf(r)], seed%4 < 2)
		got.Write(p)
		total += len(p)
		if err != nil {
			if err != io.EOF {
				t.Errorf("after %d bytes: %v", total, err)
			}
			break
		}
	}
	if err := <-done; err != nil || total != size || !bytes.Equal(sent.Sum(nil), got.Sum(nil)) {
		t.Errorf("%d of %d bytes have arrived, or others: %v", total, size, err)
	}
}

func read(from io.Reader, buffer []byte, borrow bool) ([]byte, error) {
	if c, ok := from.(*Conn); ok && borrow {
		return c.Borrow()
	}
	n, err := from.Read(buffer)
	return buffer[:n], err
}

// exchange streams both ways at once.
func exchange(t *testing.T, a, b halfCloser, seed uint64, size int) {
	var both sync.WaitGroup
	both.Go(func() { stream(t, a, b, seed, size) })
	both.Go(func() { stream(t, b, a, seed+1, size) })
	both.Wait()
}

// rest lets time pass. Afterwards the test may look at a connection without its lock.
func rest(d time.Duration) {
	time.Sleep(d)
	synctest.Wait()
}
