package try

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"ringo/ctl/try/emulator"
	"ringo/internal/wait"
)

//go:embed counter.html
var counterPage string

const (
	// countInterval is how often the guest is asked for the next number.
	countInterval = 100 * time.Millisecond
	// countTimeout is how long the guest may take to answer. redialInterval is
	// the pause before its node is tried again.
	countTimeout   = 2 * time.Second
	redialInterval = 200 * time.Millisecond
)

// counter serves a page that shows the counter in the guest's memory. Each
// emulator forwards its own port to the guest, so the counter tries all of
// them.
type counter struct {
	nodes []string
	dial  func(ctx context.Context, node int) (net.Conn, error)
}

// ServeHTTP serves the page. Under /events it streams each number that the
// guest sends, with the node that it came through.
func (c counter) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/events" {
		fmt.Fprint(w, counterPage)
		return
	}
	w.Header().Set("Content-Type", "text/event-stream")
	var writing sync.Mutex
	var all sync.WaitGroup
	for i, name := range c.nodes {
		all.Go(func() {
			for wait.Sleep(r.Context(), redialInterval) {
				c.follow(r.Context(), i, func(n uint64) {
					writing.Lock()
					defer writing.Unlock()
					fmt.Fprintf(w, "data: %d %s\n\n", n, name)
					_ = http.NewResponseController(w).Flush() // a failure ends the context
				})
			}
		})
	}
	all.Wait()
}

// follow calls show with each number that the guest sends through a node, until
// the guest stops answering there.
func (c counter) follow(ctx context.Context, node int, show func(uint64)) {
	conn, err := c.dial(ctx, node)
	if err != nil {
		return
	}
	defer conn.Close()
	for conn.SetDeadline(time.Now().Add(countTimeout)) == nil {
		var n uint64
		if _, err := fmt.Fscanln(io.LimitReader(conn, 32), &n); err != nil {
			return
		}
		show(n)
		if !wait.Sleep(ctx, countInterval) {
			return
		}
		fmt.Fprintln(conn)
	}
}

// serveCounter serves the cluster's counter.
func (r *cluster) serveCounter(ctx context.Context) (net.Addr, error) {
	var names []string
	for _, s := range r.nodes {
		names = append(names, s.name)
	}
	return serveCounter(ctx, names, func(node int) int { return r.nodes[node].machine.Ports.Counter })
}

// serveCounter serves the counter's page until ctx ends, and returns its address. port returns the port that a node's
// emulator forwards to the guest.
func serveCounter(ctx context.Context, nodes []string, port func(node int) int) (net.Addr, error) {
	c := counter{nodes: nodes, dial: func(ctx context.Context, node int) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp4", fmt.Sprintf("127.0.0.1:%d", port(node)))
	}}
	l, err := emulator.Listen(0, emulator.UsualCounter-1)
	if err != nil {
		return nil, err
	}
	server := &http.Server{Handler: c, ReadHeaderTimeout: time.Minute}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	go func() { _ = server.Serve(l) }()
	return l.Addr(), nil
}
