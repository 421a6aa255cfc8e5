package link

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"time"

	"ringo/cluster/core"
)

// Config says with whom messages are exchanged, and how.
type Config struct {
	Keys    Keys
	Cluster uint64 // its number; messages of other clusters do not count
	// Ways are the addresses of a member. A message goes to all of them, so that no lost
	// link delays it. Without this function, names are addresses.
	Ways func(member string) []string
	// Dial opens a connection to an address.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	// Heard is told from where a member has connected. It may be nil.
	Heard func(member string, from net.Addr)
	// Met is told of each connection to a member of this cluster or from one, with a secret that
	// both have and nobody else; nil if the other side does not know heartbeats. Without this
	// function this node does not know them.
	Met func(member string, secret []byte, opened bool)
	// Receive takes each message, with the name of the node that has proved to have sent
	// it. It is called from several goroutines, and should return soon.
	Receive func(*core.Message)
	// Log is told what goes wrong, once for each change.
	Log func(format string, args ...any)
}

const (
	// waiting is how many messages may wait for a connection. More are lost.
	waiting   = 256
	dialTime  = 2 * time.Second
	writeTime = 5 * time.Second
	retryTime = 200 * time.Millisecond
	// idle ends a connection on which a node says nothing. Nodes of a cluster talk
	// several times a second.
	idle = 30 * time.Second
	// strangers is how many connections may be open on which nobody has said yet who
	// he is, and fromHost how many of them from one address, so that it cannot keep the
	// others out. More are closed at once.
	strangers = 64
	fromHost  = 16
)

var errIdle = errors.New("nothing was said for long")

// Links are a node's connections to the others. Any goroutine may use them.
type Links struct {
	c    Config
	life context.Context
	end  context.CancelFunc
	work sync.WaitGroup

	mu    sync.Mutex
	peers map[way]chan []byte
	heard map[path]*arrival        // the last that members have opened, if they have not ended
	anew  map[string]chan struct{} // closed when connections to a member are to be opened anew
	new   map[string]int           // connections of strangers, by host
	all   int                      // of them
}

// way is an address of a member.
type way struct{ to, address string }

func (w way) String() string {
	if w.to == w.address {
		return w.to
	}
	return w.to + " at " + w.address
}

// New begins without connections. They are made as messages are sent.
func New(c Config) *Links {
	if c.Ways == nil {
		c.Ways = func(member string) []string { return []string{member} }
	}
	if c.Heard == nil {
		c.Heard = func(string, net.Addr) {}
	}
	l := &Links{c: c, peers: map[way]chan []byte{}, new: map[string]int{}, heard: map[path]*arrival{}, anew: map[string]chan struct{}{}}
	l.life, l.end = context.WithCancel(context.Background())
	return l
}

// Close ends all connections and waits for what works on them. Serve ends too.
func (l *Links) Close() {
	l.end()
	l.work.Wait()
}

// Send hands over a message. It never waits: what has no room is lost.
func (l *Links) Send(m *core.Message) {
	b, err := encode(l.c.Cluster, m)
	if err != nil {
		l.c.Log("no message to %s: %v", m.To, err)
		return
	}
	l.queue(m.To, b)
}

// Greet opens connections to a member if there are none, so that both have a secret (Config.Met).
// Members talk to their leader, and may have nothing to say to each other.
func (l *Links) Greet(member string) { l.queue(member, nil) }

func (l *Links) queue(to string, b []byte) {
	ways := l.c.Ways(to)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.life.Err() != nil {
		return
	}
	for _, address := range ways {
		w := way{to, address}
		queue := l.peers[w]
		if queue == nil {
			queue = make(chan []byte, waiting)
			l.peers[w] = queue
			l.work.Go(func() { l.feed(w, queue) })
		}
		select {
		case queue <- b:
		default:
		}
	}
}

// abandon ends the use of a way on which nobody has sent anything for long.
func (l *Links) abandon(w way, queue <-chan []byte) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(queue) > 0 {
		return false
	}
	delete(l.peers, w)
	return true
}

// feed keeps a connection to a member for what waits for it.
func (l *Links) feed(to way, queue <-chan []byte) {
	said := ""
	for {
		var first []byte
		select {
		case first = <-queue:
		case <-time.After(idle):
			if l.abandon(to, queue) {
				return
			}
			continue
		case <-l.life.Done():
			return
		}
		err := l.carry(to, first, queue)
		if l.life.Err() != nil {
			return
		}
		if text := err.Error(); text != said && !errors.Is(err, errIdle) && !errors.Is(err, errRestarted) {
			said = text
			l.c.Log("no connection to %s: %v", to, err)
		}
		drop(queue) // it is old when there is a connection again
		select {
		case <-time.After(retryTime):
		case <-l.life.Done():
		}
	}
}

func drop(queue <-chan []byte) {
	for {
		select {
		case <-queue:
		default:
			return
		}
	}
}

// carry opens a connection and sends on it until it breaks.
func (l *Links) carry(to way, b []byte, queue <-chan []byte) error {
	ctx, cancel := context.WithTimeout(l.life, dialTime)
	defer cancel()
	raw, err := l.c.Dial(ctx, to.address)
	if err != nil {
		return err
	}
	defer context.AfterFunc(l.life, func() { _ = raw.Close() })()
	conn := tls.Client(raw, l.c.config(to.to))
	defer conn.Close()
	if err := conn.HandshakeContext(ctx); err != nil {
		return err
	}
	if err := l.c.meet(conn, to.to, true); err != nil {
		return err
	}
	// The other side says nothing. If it closes, this one should know before it sends.
	gone := make(chan error, 1)
	l.work.Go(func() {
		_, err := conn.Read(make([]byte, 1))
		if err == nil {
			err = ErrMessage
		}
		gone <- err
		_ = raw.Close()
	})
	w, anew := bufio.NewWriter(conn), l.broken(to.to)
	for {
		_ = conn.SetWriteDeadline(time.Now().Add(writeTime))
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
		case <-time.After(idle): // the other side has closed it too
			return errIdle
		case err := <-gone:
			return err
		case <-anew:
			return errRestarted
		case <-l.life.Done():
			return l.life.Err()
		}
	}
}

// Serve takes connections from other nodes until the listener or the links are closed.
func (l *Links) Serve(listener net.Listener) error {
	defer context.AfterFunc(l.life, func() { _ = listener.Close() })()
	for {
		conn, err := listener.Accept()
		if err != nil {
			return err
		}
		from := conn.RemoteAddr()
		if from == nil || !l.enter(hostOf(from)) { // without an address the other side has closed it again
			_ = conn.Close()
			continue
		}
		l.work.Go(func() {
			err := l.hear(conn, from)
			if l.life.Err() == nil && !errors.Is(err, io.EOF) && !silent(err) {
				l.c.Log("connection from %s: %v", hostOf(from), err)
			}
		})
	}
}

// enter counts a connection of a stranger, if there is room for one more.
func (l *Links) enter(host string) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all >= strangers || l.new[host] >= fromHost {
		return false
	}
	l.all++
	l.new[host]++
	return true
}

// known says that such a connection has ended, or is a stranger's no more.
func (l *Links) known(host string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.all--
	if l.new[host]--; l.new[host] == 0 {
		delete(l.new, host)
	}
}

// silent tells whether an error is that nobody has said anything for long.
func silent(err error) bool {
	var late net.Error
	return errors.As(err, &late) && late.Timeout()
}

// hostOf leaves the port out, which is another one each time.
func hostOf(a net.Addr) string {
	if host, _, err := net.SplitHostPort(a.String()); err == nil {
		return host
	}
	return a.String()
}

// hear takes the messages of one connection.
func (l *Links) hear(raw net.Conn, at net.Addr) error {
	defer raw.Close()
	defer context.AfterFunc(l.life, func() { _ = raw.Close() })()
	conn := tls.Server(raw, l.c.config(""))
	ctx, cancel := context.WithTimeout(l.life, dialTime)
	err := conn.HandshakeContext(ctx)
	cancel()
	l.known(hostOf(at))
	if err != nil {
		return err
	}
	from := conn.ConnectionState().PeerCertificates[0].DNSNames[0]
	l.c.Heard(from, at)
	if err := l.c.meet(conn, from, false); err != nil {
		return err
	}
	end := l.arrive(path{from, hostOf(at), fmt.Sprint(raw.LocalAddr())})
	r := bufio.NewReader(conn)
	for {
		_ = conn.SetReadDeadline(time.Now().Add(idle))
		m, err := read(r, l.c.Cluster)
		if err != nil {
			end(silent(err))
			return fmt.Errorf("%s: %w", from, err)
		}
		m.From, m.To = from, l.c.Keys.Name
		l.c.Receive(m)
	}
}
