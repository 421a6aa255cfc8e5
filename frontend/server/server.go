package server

import (
	"context"
	"errors"
	"fmt"
	stdlog "log"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/cluster/member"
	"ringo/control"
	"ringo/control/backup/files"
	"ringo/control/backup/target"
	"ringo/control/node/maintenance"
	"ringo/control/supervisor"
	"ringo/control/user/users"
	"ringo/control/vm/locate"
	"ringo/frontend/screen"
	"ringo/frontend/server/auth"
	"ringo/frontend/server/proxy"
	"ringo/frontend/server/quota"
	"ringo/hv"
	"ringo/internal/limits"
	"ringo/internal/panics"
	"ringo/node"
	"ringo/node/log"
	"ringo/node/vm"
)

// Config configures a server.
type Config struct {
	Node *node.Node
	Keys *keys.Node // of the bundle
	// Control is the control layer that the consoles have used so far; nil makes one. Server.Local replaces it.
	Control *control.Local
	// Software is the version of Ringo, and Machine what it runs on.
	Software string
	Machine  v1.Machine
	// Page answers GET and HEAD for all that is not the API's, without a login. It may
	// be nil.
	Page http.Handler
	// Dial opens connections to other nodes; nil is the network of the machine that this
	// program runs on.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
	// DialNode connects to the APIs of other nodes.
	DialNode func(ctx context.Context, network, address string) (net.Conn, error)
	// DialBulk connects to another member for a migration within the cluster, and to backup targets.
	DialBulk func(ctx context.Context, network, address string) (net.Conn, error)
	// MigrationAddresses gives the node's addresses on the networks that have the role migration and
	// not management. The server takes nothing but live migrations there. It may be nil.
	MigrationAddresses func() []netip.Addr
	// DialGuest connects to a vsock port of a VM; nil is the VM's own Dial.
	DialGuest func(v *vm.VM, ctx context.Context, port uint32) (hv.Stream, error)
	// OpenTarget opens the store of a backup target; nil is target.Open.
	OpenTarget func(target.Config) (target.Store, error)
	// FileHelpers starts what reads the files in backups; nil starts helper VMs.
	FileHelpers files.Starter
	// Cluster is the node's cluster membership; nil if it cannot join one.
	Cluster *member.Member
}

// Server answers requests about one node.
type Server struct {
	cfg     Config
	control *control.Control
	auth    *auth.Authenticator
	audit   auditor
	proxy   *proxy.Proxy
	log     *log.Source
	conns   conns
	gate    *quota.Gate
	certs   certificates
	writers consoleWriters
	viewers screen.Limiter
	api     func() *routes // made on first use
	apiText func() []byte  // the OpenAPI description, made on first use

	compressor compressor
}

// New makes a server. It does nothing before Serve.
func New(c Config) *Server {
	if c.Dial == nil {
		c.Dial = new(net.Dialer).DialContext
	}
	if c.DialNode == nil {
		c.DialNode = c.Dial
	}
	if c.DialBulk == nil {
		c.DialBulk = c.DialNode
	}
	if c.MigrationAddresses == nil {
		c.MigrationAddresses = func() []netip.Addr { return nil }
	}
	if c.DialGuest == nil {
		c.DialGuest = (*vm.VM).Dial
	}
	if c.Control == nil {
		c.Control = control.NewLocal(c.Node)
	}
	s := &Server{cfg: c, log: c.Control.Log}
	s.conns.heap, s.viewers.Heap = c.Control.Heap, c.Control.Heap
	s.gate = quota.New(c.Control.Heap, c.Node.Memory.Usage().Total)
	registry := users.Open(c.Keys, c.Node.Config.Store(), c.Control.Events, s.log)
	s.certs.present, s.certs.own.present = registry.Keys, registry.Keys
	s.auth, s.audit.log = auth.New(registry.Keys), c.Node.Audit
	s.proxy = proxy.New(proxy.Config{
		Keys: registry.Keys, Member: c.Cluster, ErrorLog: stdlog.New(logWriter{s.log}, "", 0),
		DialAPI: c.DialNode, DialMember: c.DialBulk, DialMigration: c.Dial, Warnf: c.Node.Log.Warnf,
	})
	s.control = control.New(control.Config{
		Local: c.Control, Keys: c.Keys, Users: registry, Member: c.Cluster, Peers: s.proxy, Dial: c.DialNode, DialTarget: c.DialBulk,
		OpenTarget: c.OpenTarget, FileHelpers: c.FileHelpers, Software: c.Software, Machine: c.Machine,
	})
	s.certs.own.requested = s.control.CertificateRequests.Installed
	s.api = sync.OnceValue(s.newRoutes)
	s.apiText = sync.OnceValue(s.describeAPI)
	return s
}

// Local returns the operations that the consoles share with the API from now on.
func (s *Server) Local() *control.Local { return s.control.Local }

// Maintenance returns the operations that take the node out of service.
func (s *Server) Maintenance() *maintenance.Manager { return s.control.Maintenance }

// Locator returns the locator that finds the cluster's VMs.
func (s *Server) Locator() *locate.Locator { return s.control.Locator }

// Times of a connection.
const (
	headTime = 10 * time.Second // for the TLS handshake, and again for the head of a request
	idleTime = 2 * time.Minute  // between requests
)

// Serve answers on a listener until ctx ends or the listener fails. It closes the
// listener. Tasks keep running.
func (s *Server) Serve(ctx context.Context, l net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	wait := s.control.Start(ctx, supervisor.Part{
		Name: "the checks of external logins", Run: func(ctx context.Context) { s.auth.WatchExternal(ctx, s.noteEnded) },
	})
	defer wait()
	defer cancel()
	h := &http.Server{
		Handler:           http.HandlerFunc(s.front),
		TLSConfig:         s.tlsConfig(),
		ReadHeaderTimeout: headTime,
		IdleTimeout:       idleTime,
		MaxHeaderBytes:    limits.RequestHeadBytes,
		ErrorLog:          stdlog.New(logWriter{s.log}, "", 0),
		BaseContext:       func(net.Listener) context.Context { return ctx },
		ConnState:         followState,
		ConnContext:       withConn,
		Protocols:         new(http.Protocols),
	}
	h.Protocols.SetHTTP1(true) // HTTP/2 is disabled
	stop := context.AfterFunc(ctx, func() { h.Close() })
	defer stop()
	err := panics.Catch(func() error { return h.ServeTLS(s.conns.guard(l), "", "") })
	if ctx.Err() != nil && errors.Is(err, http.ErrServerClosed) {
		return ctx.Err()
	}
	return fmt.Errorf("management API: %w", err)
}

// logWriter logs net/http's errors, which are mostly aborted handshakes.
type logWriter struct{ log *log.Source }

func (w logWriter) Write(p []byte) (int, error) {
	line := strings.TrimSpace(string(p))
	if cause, ok := strings.CutPrefix(line, "http: panic serving "); ok { // net/http logs while it recovers
		cause, _, _ = strings.Cut(cause, "\n")
		w.log.Panic("management API: a connection", cause)
		return len(p), nil
	}
	w.log.Logf(log.LevelDebug, "management API: %s", line)
	return len(p), nil
}

// spawn starts a goroutine of a request. Any panic ends only that goroutine.
func (s *Server) spawn(what string, f func()) {
	panics.Go(func() {
		defer s.cfg.Node.Log.Recover("management API: " + log.Printable(what))
		f()
	})
}
