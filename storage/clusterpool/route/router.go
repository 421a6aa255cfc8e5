package route

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/remote"
)

const (
	// A LUN has failed when nothing has reached it for a grace time after its connections were given
	// up, which takes 3 s for a SAN and remote.Silence for a peer.
	sanGrace  = 2 * time.Second
	diskGrace = 500 * time.Millisecond
	// hostRouteGrace is the same for another node's disk, while the log has no route of that node to it.
	hostRouteGrace = 2 * time.Second
	// changeLimit is the same for a LUN that is reached, while its route cannot be changed.
	changeLimit = 10 * time.Second
	// stallLimit is the same for a LUN that keeps its connections and answers no request.
	stallLimit = 20 * time.Second
	// diskStallLimit is how long a node's disk may answer no request before its route is given up.
	diskStallLimit = 10 * time.Second
	// growthLimit is how long a request waits for a size that another node has seen. Transports poll it
	// every 10 s.
	growthLimit = 30 * time.Second
	// holdLimit is how long requests wait for a route, unless the LUN has a RestartTime.
	holdLimit = 2 * time.Minute
)

// Router is this node's end of its routes to one LUN. Any goroutine may use it.
type Router struct {
	manager *Manager
	env     *Env
	id      catalog.ID
	name    string
	local   bool // it is a node's disk
	life    context.Context
	end     context.CancelFunc
	events  wait.Signal // anything that the router's goroutines wait for, besides the catalog
	queue   queue
	paths   paths
	slow    atomic.Bool // a copy of latency.Slow that each read can check without the lock

	mu         sync.Mutex    // protects the fields below
	route      catalog.Route // the last one that was committed; Number is 0 while it is given up
	stranded   bool          // neither a path nor a peer leads to the LUN
	why        error         // it has no direct route
	exported   chan struct{} // closed to end the connections of peers; nil while none is accepted
	redirected uint64        // bytes, by earlier routes
	bytesAt    uint64        // of the queue, when the current route began
	latency    block.LatencyMonitor
}

func newRouter(m *Manager, l *catalog.LUN) *Router {
	r := &Router{manager: m, env: &m.env, id: l.ID, name: l.String(), local: l.Node != ""}
	r.life, r.end = context.WithCancel(m.life)
	r.queue.log, r.queue.events, r.queue.heldSince = m.env.Log, &r.events, time.Now()
	r.queue.flushDue = make(chan struct{}, 1)
	r.queue.kept.account = m.env.Account
	r.paths.router = r
	return r
}

// run keeps a route until the LUN leaves the catalog or the manager is closed.
func (r *Router) run() {
	var work sync.WaitGroup
	work.Go(r.follow)
	work.Go(r.measure)
	work.Go(r.flushKept)
	work.Go(r.paths.connect)
	work.Go((&closer{Router: r}).run)
	(&changer{Router: r, holdoff: firstHoldoff}).run()
	if s, _ := r.lun(); s.LUNs[r.id] == nil {
		r.queue.revoke()
		r.queue.refuse(errRemoved)
	} else {
		r.queue.refuse(block.ErrGone)
	}
	r.stopExport()
	work.Wait()
	r.paths.close()
	r.queue.forgetKept()
}

// follow revokes ports as the catalog changes, whatever the other goroutines wait for.
func (r *Router) follow() {
	for {
		s, newer := r.env.Log.State()
		r.queue.revoke()
		if s.LUNs[r.id] == nil {
			r.end()
		}
		r.events.Notify()
		select {
		case <-newer:
		case <-r.life.Done():
			return
		}
	}
}

// lun returns the latest catalog and the LUN in it. One that has left it has no routes.
func (r *Router) lun() (*catalog.State, *catalog.LUN) {
	s, _ := r.env.Log.State()
	if l := s.LUNs[r.id]; l != nil {
		return s, l
	}
	return s, &catalog.LUN{ID: r.id}
}

// await waits for an event, at most for a time. It returns false when the router has ended.
func (r *Router) await(w *wait.Watch, limit time.Duration) bool {
	t := time.NewTimer(limit)
	defer t.Stop()
	select {
	case <-w.C:
	case <-t.C:
	case <-r.life.Done():
	}
	return r.life.Err() == nil
}

// update changes the router's status.
func (r *Router) update(f func()) {
	r.mu.Lock()
	f()
	r.mu.Unlock()
	r.events.Notify()
	r.manager.changed.Notify()
}

// setRoute records the route that this node has committed, or none.
func (r *Router) setRoute(route catalog.Route) {
	bytes := r.queue.state().bytes
	r.update(func() {
		if r.route.Via != "" {
			r.redirected += bytes - r.bytesAt
		}
		r.route, r.bytesAt = route, bytes
	})
}

// Open returns a port. Its requests are sent, and repeated, only while allowed is true of the
// catalog; from the first time that it is not, they fail with ErrRevoked.
func (r *Router) Open(allowed func(*catalog.State) bool) *Port {
	return r.queue.open(allowed, catalog.Route{})
}

// Ready reports whether requests are sent, and whether they go through a peer.
func (r *Router) Ready() (ready, redirected bool) {
	q := &r.queue
	q.mu.Lock()
	defer q.mu.Unlock()
	_, redirected = q.through.(*remote.Client)
	return q.through != nil, redirected
}

// Status describes a router.
type Status struct {
	// Ready says that requests are sent, directly or through Via.
	Ready bool
	Via   string
	// Failed says that a mirror should go on without the LUN.
	Failed bool
	// Settled says that no write is in doubt.
	Settled    bool
	Since      time.Time            // when it was last ready; only while it is not
	Why        error                // it has no direct route
	Size       uint64               // of the LUN, in bytes; 0 before the first route
	Redirected uint64               // bytes that went through peers
	Latency    block.LatencyMonitor // covers this node's requests, and the ones that it forwards
	Bytes      uint64               // that this node has read and written, also for its peers
}

// Status returns the router's status.
func (r *Router) Status() Status {
	q := r.queue.state()
	r.mu.Lock()
	defer r.mu.Unlock()
	s := Status{Ready: q.sending, Via: r.route.Via, Settled: q.doubt == 0, Why: r.why, Size: q.info.Size, Redirected: r.redirected, Latency: r.latency, Bytes: q.bytes}
	if r.route.Via != "" {
		s.Redirected += q.bytes - min(r.bytesAt, q.bytes)
	}
	limit := changeLimit
	switch {
	case q.sending:
		s.Failed = q.flying > 0 && time.Since(q.progress) >= stallLimit
		return s
	case r.stranded && r.local:
		limit = diskGrace
	case r.stranded:
		limit = sanGrace
	}
	s.Since, s.Failed = q.heldSince, time.Since(q.heldSince) >= limit
	return s
}
