package server

import (
	"context"
	"errors"
	"fmt"
	stdlog "log"
	"net"
	"net/http"
	"strings"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/cluster/member"
	"ringo/hv"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/admission"
	"ringo/node/log"
	"ringo/node/vm"
)

// Config is what a server is made of.
type Config struct {
	Node *node.Node
	Keys *keys.Node
	// Software is the version of Ringo, and Machine what it runs on.
	Software string
	Machine  v1.Machine
	// Page answers GET and HEAD for all that is not the API's, without a login. It may
	// be nil.
	Page http.Handler
	// Dial opens connections to other nodes; nil is the network of the machine that this
	// program runs on.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// DialNode is Dial for the APIs of other nodes.
	DialNode func(ctx context.Context, network, address string) (net.Conn, error)
	// DialGuest connects to a vsock port of a VM; nil is the VM's own Dial.
	DialGuest func(v *vm.VM, ctx context.Context, port uint32) (hv.Stream, error)
	// Cluster is the node's part in its cluster; nil: it can have none.
	Cluster *member.Member
}

// Server answers requests about one node.
type Server struct {
	cfg     Config
	log     *log.Source
	boot    string          // another one after each start
	heap    *budget.Account // its host memory
	conns   conns
	certs   certificates
	access  access
	api     func() *routes // made when somebody who has logged in, or who asks for the description, needs it
	feed    feed
	tasks   tasks
	uploads uploads
	meter   meter
	typists typists
	changes changes
	peers   *peers
	// overview of the cluster
	overview overview
	moving   moving
}

// New makes a server. It does nothing before Serve.
func New(c Config) *Server {
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	if c.DialNode == nil {
		c.DialNode = c.Dial
	}
	if c.DialGuest == nil {
		c.DialGuest = (*vm.VM).Dial
	}
	s := &Server{cfg: c, log: c.Node.Log.Source(), boot: newID()}
	s.heap = c.Node.Memory.Account(admission.API)
	s.conns.heap = s.heap
	s.meter.history.heap = c.Node.Memory.Account(admission.VMs)
	s.certs.keys = c.Keys
	s.access = access{keys: c.Keys, log: s.log, sessions: map[string]*session{}}
	s.feed.init()
	s.tasks.server, s.uploads.server, s.meter.server = s, s, s
	s.peers = newPeers(s)
	s.api = sync.OnceValue(s.newRoutes)
	return s
}

// Times of a connection.
const (
	headTime = 10 * time.Second // for the TLS handshake, and again for the head of a request
	idleTime = 2 * time.Minute  // between requests
)

// maxHead bounds the head of a request, in bytes; net/http adds 4 KiB to it.
const maxHead = 8 << 10

// Serve answers on a listener until ctx ends or the listener fails. It closes the
// listener. What it began for others, such as tasks, goes on.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var own sync.WaitGroup
	defer own.Wait()
	defer cancel()
	own.Go(func() { s.meter.run(ctx) })
	own.Go(func() { s.watch(ctx) })
	s.cfg.Node.Migrations.FollowUp(s.lines)
	h := &http.Server{
		Handler:           http.HandlerFunc(s.front),
		TLSConfig:         s.tlsConfig(),
		ReadHeaderTimeout: headTime,
		IdleTimeout:       idleTime,
		MaxHeaderBytes:    maxHead,
		ErrorLog:          stdlog.New(logWriter{s.log}, "", 0),
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ConnContext:       withConn,
		Protocols:         new(http.Protocols),
	}
	h.Protocols.SetHTTP1(true) // the parser of HTTP/2 is for nobody here
	stop := context.AfterFunc(ctx, func() { h.Close() })
	defer stop()
	err := h.ServeTLS(s.conns.guard(l), "", "")
	if ctx.Err() != nil && errors.Is(err, http.ErrServerClosed) {
		return ctx.Err()
	}
	return fmt.Errorf("management API: %w", err)
}

// logWriter takes what net/http complains of: strangers who break off, mostly.
type logWriter struct{ log *log.Source }

func (w logWriter) Write(p []byte) (int, error) {
	w.log.Logf(log.LevelDebug, "management API: %s", strings.TrimSpace(string(p)))
	return len(p), nil
}
