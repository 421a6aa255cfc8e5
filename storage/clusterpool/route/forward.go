package route

import (
	"context"
	"errors"
	"net"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/remote"
)

var errNotDirect = errors.New("this node has no direct route to the LUN")

// Serve forwards the requests of a peer, under this node's own key, until the connection ends.
func (m *Manager) Serve(peer string, conn net.Conn, answerer remote.Answerer) error {
	return remote.Serve(m.life, conn, func(h remote.Hello) (remote.Export, error) {
		r := m.Router(catalog.ID(h.LUN))
		if r == nil {
			return nil, errNotDirect
		}
		r.mu.Lock()
		done := r.exported
		r.mu.Unlock()
		if registry, _ := r.paths.up(); done == nil || registry == nil {
			return nil, errNotDirect
		}
		return &export{r, catalog.Route{Node: peer, Number: h.Number}, done}, nil
	}, answerer)
}

// export is a peer's route through this node.
type export struct {
	router *Router
	route  catalog.Route
	done   chan struct{}
}

// Info implements remote.Export.
func (e *export) Info() block.Info {
	if registry, _ := e.router.paths.get(); registry != nil {
		return registry.Info()
	}
	return e.router.queue.state().info
}

// Done implements remote.Export.
func (e *export) Done() <-chan struct{} { return e.done }

// Open implements remote.Export. It waits until this node's catalog has the route.
func (e *export) Open(ctx context.Context) (block.Disk, error) {
	r := e.router
	for {
		s, newer := r.env.Log.State()
		if l := s.LUNs[r.id]; l == nil || l.Last[e.route.Node] >= e.route.Number {
			return r.queue.open(e.current, e.route), nil
		}
		select {
		case <-newer:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
}

// current reports whether requests may be forwarded: by one hop only, and for a current route.
func (e *export) current(s *catalog.State) bool {
	l, self := s.LUNs[e.router.id], e.router.env.Node
	return l != nil && l.Routes[e.route.Node].Same(e.route) && l.Routes[e.route.Node].Via == self && l.Routes[self].Via == ""
}

func (r *Router) startExport() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.exported == nil {
		r.exported = make(chan struct{})
	}
}

// stopExport ends the connections of peers, which then look for another route.
func (r *Router) stopExport() {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.exported != nil {
		close(r.exported)
		r.exported = nil
	}
}
