package link

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"time"

	"ringo/cluster/core"
	"ringo/internal/certtime"
)

// Config says with whom messages are exchanged, and how.
type Config struct {
	Keys    Keys   // at first; see SetKeys
	Cluster uint64 // its ID; messages of other clusters are rejected
	// Addresses returns the addresses of a member. A message goes to all of them, so that no lost
	// link delays it. If nil, names are addresses.
	Addresses func(member string) []string
	// Dial opens a connection to an address, and DialStream one for OpenStream.
	Dial, DialStream func(ctx context.Context, address string) (net.Conn, error)
	// SawAddress is called with the source address of each connection from a member. It may be nil.
	SawAddress func(member string, from net.Addr)
	// Connected is called for each connection to or from a member, with a secret that only its two
	// ends have; the secret is nil if the peer does not support heartbeats. If the function is nil,
	// this node does not support them.
	Connected func(member string, secret []byte, opened bool)
	// Revoked is called with each of those secrets whose peer SetKeys no longer trusts. It is set
	// together with Connected.
	Revoked func(member string, secret []byte)
	// Receive is called for each message, with the authenticated name of the sender in From. It is
	// called from several goroutines, and should return soon.
	Receive func(*core.Message)
	// Stream is given each connection that a node opens by OpenStream, on a goroutine of its own, and
	// closes it. It may be nil.
	Stream func(member string, conn net.Conn)
	// KeyUpdate is the same for OpenKeyUpdate.
	KeyUpdate func(member string, conn net.Conn)
	// Log reports errors; a repeated one only once.
	Log func(format string, args ...any)
}

const (
	// queueSize is how many messages may wait for a connection. More are dropped.
	queueSize     = 256
	dialTimeout   = 2 * time.Second
	writeTimeout  = 5 * time.Second
	retryInterval = 200 * time.Millisecond
	// idleTimeout closes a silent connection. Nodes of a cluster talk several times a second.
	idleTimeout = 30 * time.Second
	// maxHandshakes limits the unauthenticated connections, and maxHandshakesPerHost those from one
	// address, so that it cannot keep the others out. More are closed at once.
	maxHandshakes        = 64
	maxHandshakesPerHost = 16
)

var errIdle = errors.New("nothing was said for long")

// Links are a node's connections to the others. Any goroutine may use them.
type Links struct {
	c      Config
	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup
	trust  trust

	mu               sync.Mutex // protects the fields below
	peers            map[endpoint]chan []byte
	inbound          map[path]*inboundConn    // the last open connection on each path
	reconnects       map[string]chan struct{} // closed to make the senders to a member reconnect
	handshakesByHost map[string]int           // unauthenticated connections
	handshakes       int                      // their total
	dropsNVRAM       map[string]bool          // by member, from its last connection
	outbound         map[string]int           // the open connections to each member
	newestKeys       time.Time
}

// endpoint is an address of a member.
type endpoint struct{ to, address string }

func (w endpoint) String() string {
	if w.to == w.address {
		return w.to
	}
	return w.to + " at " + w.address
}

// New begins without connections. They are made as messages are sent.
func New(c Config) *Links {
	if c.Addresses == nil {
		c.Addresses = func(member string) []string { return []string{member} }
	}
	if c.SawAddress == nil {
		c.SawAddress = func(string, net.Addr) {}
	}
	l := &Links{c: c, peers: map[endpoint]chan []byte{}, handshakesByHost: map[string]int{}, inbound: map[path]*inboundConn{}, reconnects: map[string]chan struct{}{}}
	l.dropsNVRAM, l.outbound = map[string]bool{}, map[string]int{}
	l.trust.keys.Store(&c.Keys)
	l.ctx, l.cancel = context.WithCancel(context.Background())
	return l
}

// Close closes all connections and waits for their goroutines. Serve returns too.
func (l *Links) Close() {
	l.cancel()
	l.work.Wait()
}

// Send queues a message. It never blocks: if the queue is full, the message is dropped.
func (l *Links) Send(m *core.Message) {
	b, err := encode(l.c.Cluster, m)
	if err != nil {
		l.c.Log("no message to %s: %v", m.To, err)
		return
	}
	l.queue(m.To, b)
}

// Connect opens connections to a member if there are none, so that both ends get a secret
// (Config.Connected). Followers talk to the leader, and may have no messages for each other.
func (l *Links) Connect(member string) { l.queue(member, nil) }

// DropsNVRAM reports whether a member was last seen with a version that does not keep VMs' NVRAM.
func (l *Links) DropsNVRAM(member string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dropsNVRAM[member]
}

// Reaches reports whether a connection to a member is open.
func (l *Links) Reaches(member string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.outbound[member] > 0
}

func (l *Links) countOutbound(member string, n int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.outbound[member] += n
}

// NewestKeys returns when the youngest keys of any member that has had a connection became valid.
func (l *Links) NewestKeys() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.newestKeys
}

// connected takes note of a connection for messages, whose handshake has used the keys k.
func (l *Links) connected(k *Keys, conn *tls.Conn, member string, opened bool) error {
	l.mu.Lock()
	l.dropsNVRAM[member] = !strings.HasSuffix(conn.ConnectionState().NegotiatedProtocol, keepsNVRAM)
	l.newestKeys = certtime.NotBefore(l.newestKeys, conn.ConnectionState().PeerCertificates[1:])
	l.mu.Unlock()
	return l.admit(k, conn, member, opened)
}

func (l *Links) queue(to string, b []byte) {
	addresses := l.c.Addresses(to)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ctx.Err() != nil {
		return
	}
	for _, address := range addresses {
		w := endpoint{to, address}
		queue := l.peers[w]
		if queue == nil {
			queue = make(chan []byte, queueSize)
			l.peers[w] = queue
			l.work.Go(func() { l.sendLoop(w, queue) })
		}
		select {
		case queue <- b:
		default:
		}
	}
}

// removeIdle removes an endpoint whose queue is still empty, and reports whether it did.
func (l *Links) removeIdle(w endpoint, queue <-chan []byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(queue) > 0 {
		return false
	}
	delete(l.peers, w)
	return true
}

// sendLoop sends the queue of an endpoint, and reconnects as needed.
func (l *Links) sendLoop(to endpoint, queue <-chan []byte) {
	var logged errorLog
	for {
		var first []byte
		select {
		case first = <-queue:
		case <-time.After(idleTimeout):
			if l.removeIdle(to, queue) {
				return
			}
			continue
		case <-l.ctx.Done():
			return
		}
		k := l.trust.keys.Load()
		err := l.dialAndSend(k, to, first, queue)
		for k != l.trust.keys.Load() && !errors.Is(err, errIdle) && l.ctx.Err() == nil { // a key rotation may have ended it
			k = l.trust.keys.Load()
			err = l.dialAndSend(k, to, nil, queue)
		}
		if l.ctx.Err() != nil {
			return
		}
		if logged.isNew(err) && !errors.Is(err, errIdle) && !errors.Is(err, errRestarted) {
			l.c.Log("no connection to %s: %v", to, err)
		}
		drain(queue) // the messages would be stale by the next connection
		select {
		case <-time.After(retryInterval):
		case <-l.ctx.Done():
		}
	}
}

func drain(queue <-chan []byte) {
	for {
		select {
		case <-queue:
		default:
			return
		}
	}
}

// dialAndSend opens a connection and sends on it until it breaks.
func (l *Links) dialAndSend(k *Keys, to endpoint, b []byte, queue <-chan []byte) error {
	ctx, cancel := context.WithTimeout(l.ctx, dialTimeout)
	defer cancel()
	raw, err := l.c.Dial(ctx, to.address)
	if err != nil {
		return dialError{err}
	}
	defer context.AfterFunc(l.ctx, func() { _ = raw.Close() })()
	conn := tls.Client(raw, l.c.tlsConfig(k, to.to))
	defer l.trust.remove(conn)
	defer conn.Close()
	if err := conn.HandshakeContext(ctx); err != nil {
		return err
	}
	if err := l.connected(k, conn, to.to, true); err != nil {
		return err
	}
	l.countOutbound(to.to, 1)
	defer l.countOutbound(to.to, -1)
	// The peer never writes. The read detects a close before the next send.
	gone := make(chan error, 1)
	l.work.Go(func() {
		_, err := conn.Read(make([]byte, 1))
		if err == nil {
			err = ErrMessage
		}
		gone <- err
		_ = raw.Close()
	})
	w, reconnect := bufio.NewWriter(conn), l.reconnectSignal(to.to)
	for {
		_ = conn.SetWriteDeadline(time.Now().Add(writeTimeout))
		if _, err := w.Write(b); err != nil {
			return err
		}
		if len(queue) == 0 {
			if err := w.Flush(); err != nil {
				return err
			}
		}
		select {
		case b = <-queue:
		case <-time.After(idleTimeout): // the other side has closed it too
			return errIdle
		case err := <-gone:
			return err
		case <-reconnect:
			return errRestarted
		case <-l.ctx.Done():
			return l.ctx.Err()
		}
	}
}

// Serve takes connections from other nodes until the listener or the links are closed.
func (l *Links) Serve(listener net.Listener) error {
	defer context.AfterFunc(l.ctx, func() { _ = listener.Close() })()
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		from := conn.RemoteAddr()
		if from == nil || !l.beginHandshake(hostOf(from)) { // without an address the other side has closed it again
			_ = conn.Close()
			continue
		}
		l.work.Go(func() {
			err := l.receiveLoop(conn, from)
			if l.ctx.Err() == nil && !errors.Is(err, io.EOF) && !isTimeout(err) {
				l.c.Log("connection from %s: %v", hostOf(from), err)
			}
		})
	}
}

// beginHandshake counts an unauthenticated connection, unless a limit is reached.
func (l *Links) beginHandshake(host string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.handshakes >= maxHandshakes || l.handshakesByHost[host] >= maxHandshakesPerHost {
		return false
	}
	l.handshakes++
	l.handshakesByHost[host]++
	return true
}

// endHandshake undoes beginHandshake when the connection is authenticated or has failed.
func (l *Links) endHandshake(host string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.handshakes--
	l.handshakesByHost[host]--
	if l.handshakesByHost[host] == 0 {
		delete(l.handshakesByHost, host)
	}
}

// isTimeout reports whether err is a network timeout.
func isTimeout(err error) bool {
	var late net.Error
	return errors.As(err, &late) && late.Timeout()
}

// hostOf strips the port, which differs for each connection.
func hostOf(a net.Addr) string {
	if host, _, err := net.SplitHostPort(a.String()); err == nil {
		return host
	}
	return a.String()
}

// receiveLoop authenticates an accepted connection and reads its messages.
func (l *Links) receiveLoop(raw net.Conn, at net.Addr) error {
	k := l.trust.keys.Load()
	conn := tls.Server(raw, l.c.tlsConfig(k, ""))
	ctx, cancel := context.WithTimeout(l.ctx, dialTimeout)
	err := conn.HandshakeContext(ctx)
	cancel()
	l.endHandshake(hostOf(at))
	if err != nil {
		_ = raw.Close()
		return err
	}
	from := conn.ConnectionState().PeerCertificates[0].DNSNames[0]
	if serve := l.c.streamHandler(conn.ConnectionState().NegotiatedProtocol); serve != nil {
		s, err := l.newStream(k, conn, from)
		if err != nil {
			return err
		}
		go serve(from, s)
		return io.EOF
	}
	defer l.trust.remove(conn)
	defer raw.Close()
	defer context.AfterFunc(l.ctx, func() { _ = raw.Close() })()
	l.c.SawAddress(from, at)
	if err := l.connected(k, conn, from, false); err != nil {
		return err
	}
	end := l.trackInbound(path{from, hostOf(at), fmt.Sprint(raw.LocalAddr())})
	r := bufio.NewReader(conn)
	for {
		_ = conn.SetReadDeadline(time.Now().Add(idleTimeout))
		m, err := read(r, l.c.Cluster)
		if err != nil {
			end(isTimeout(err))
			if !l.trust.remove(conn) {
				return io.EOF
			}
			return fmt.Errorf("%s: %w", from, err)
		}
		m.From, m.To = from, l.c.Keys.Name
		l.c.Receive(m)
	}
}
