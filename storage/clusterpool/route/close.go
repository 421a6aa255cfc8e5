package route

import (
	"context"
	"errors"
	"slices"
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
)

const (
	// closeStagger is the time between the nodes that could preempt a key, so that as a rule only one
	// does, and resets the LUN. No node waits longer than peerTimeout.
	closeStagger = 250 * time.Millisecond
	// peerTimeout is how long a peer may take to close a route that led through it, before its own is
	// retired.
	peerTimeout  = time.Second
	evictTimeout = 10 * time.Second
)

// closer is the goroutine that closes retired routes, while this node has a direct one.
type closer struct {
	*Router
	seen map[catalog.Route]time.Time // when each was first found retired
	// evicted are the keys of retired routes that this node has evicted. Doing that again while the log
	// does not answer would reset the LUN each time.
	evicted []uint64
	swept   uint32 // the route after which leftover keys were last removed
	logged  string
}

func (c *closer) run() {
	events := c.events.Watch()
	defer events.Close()
	for {
		pause := time.Hour
		s, l := c.lun()
		c.note(l)
		if registry := c.direct(l); registry != nil {
			err := c.close(registry, s, l)
			c.report(err)
			if err != nil {
				wait.Sleep(c.life, closeStagger) // the failure itself is an event
			}
			if len(l.Retired) > 0 {
				pause = closeStagger / 2
			} else if c.queue.state().sending {
				c.sweep(registry, s, l)
			}
		}
		if !c.await(events, pause) {
			return
		}
	}
}

func (c *closer) note(l *catalog.LUN) {
	if len(l.Retired) == 0 {
		c.seen, c.evicted = nil, nil
		return
	}
	seen := map[catalog.Route]time.Time{}
	for _, r := range l.Retired {
		if seen[r] = c.seen[r]; seen[r].IsZero() {
			seen[r] = time.Now()
		}
	}
	c.seen = seen
}

// direct returns the registry if this node's route is direct, current and registered.
func (c *closer) direct(l *catalog.LUN) block.Registry {
	c.mu.Lock()
	route := c.route
	c.mu.Unlock()
	if route.Number == 0 || route.Via != "" || !l.Routes[route.Node].Same(route) {
		return nil
	}
	if registry, _ := c.paths.get(); registry != nil && registry.State().Registered > 0 {
		return registry
	}
	return nil
}

// close takes the next step for each retired route.
func (c *closer) close(registry block.Registry, s *catalog.State, l *catalog.LUN) error {
	var closed, silent []catalog.Route
	var keys []uint64
	due := slices.ContainsFunc(l.Retired, func(r catalog.Route) bool { return r.Via == "" && time.Since(c.seen[r]) >= c.delay(l, r) })
	for _, r := range l.Retired {
		switch peer := l.Routes[r.Via]; {
		case r.Via == "" && due:
			closed = append(closed, r)
			if key := Key(c.env.Cluster, s.Nodes[r.Node], r.Number); !slices.Contains(c.evicted, key) {
				keys = append(keys, key)
			}
		case r.Via == c.env.Node && c.queue.drained(r):
			closed = append(closed, r)
		case r.Via != "" && peer.Number != 0 && peer.Via == "" && peer.Since < r.Until && time.Since(c.seen[r]) >= peerTimeout:
			silent = append(silent, peer)
		}
	}
	if len(keys) > 0 {
		if err := c.fence(func(ctx context.Context) error { return registry.Evict(ctx, keys...) }); err != nil {
			return err
		}
		c.evicted = append(c.evicted, keys...)
	}
	var err error
	if len(closed) > 0 {
		err = c.manager.propose(c.life, &catalog.Change{Closed: &catalog.RouteList{LUN: c.id, Routes: closed}})
	}
	if err == nil && len(silent) > 0 {
		err = c.manager.propose(c.life, &catalog.Change{Retire: &catalog.RouteList{LUN: c.id, Routes: silent}})
	}
	return err
}

// delay is how long this node leaves a direct route to others. First is the node that has had it, or
// the peer that it has now.
func (c *closer) delay(l *catalog.LUN, r catalog.Route) time.Duration {
	next, alive := l.Routes[r.Node]
	if r.Node == c.env.Node || next.Via == c.env.Node {
		return 0
	}
	rank := slices.Index(directNodes(l), c.env.Node)
	if alive {
		return peerTimeout
	}
	return min(time.Duration(rank)*closeStagger, peerTimeout)
}

// fence runs a reservation command. If it finds that this node is not registered, the route changes.
func (c *closer) fence(f func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(c.life, evictTimeout)
	defer cancel()
	c.paths.fencing.Lock()
	defer c.paths.fencing.Unlock()
	err := f(ctx)
	if errors.Is(err, block.ErrFenced) {
		c.queue.hold()
		c.events.Notify()
	}
	return err
}

// sweep removes stale keys, because a target has room for only so many: the keys of this node's closed routes, which
// lost connections keep, and the key of the node that added the LUN.
func (c *closer) sweep(registry block.Registry, s *catalog.State, l *catalog.LUN) {
	number := l.Routes[c.env.Node].Number
	if number == c.swept {
		return
	}
	c.swept = number
	own, adder := Key(c.env.Cluster, s.Nodes[c.env.Node], 0), Key(c.env.Cluster, 0, 0)
	c.report(c.fence(func(ctx context.Context) error {
		f, err := registry.Fences(ctx)
		keys := slices.DeleteFunc(f.Keys, func(key uint64) bool { return key>>32 != adder>>32 && (key < own || key >= own+uint64(number)) })
		if err != nil || len(keys) == 0 {
			return err
		}
		return registry.Sweep(ctx, keys...)
	}))
}

func (c *closer) report(err error) {
	if err == nil || c.life.Err() != nil || err.Error() == c.logged {
		return
	}
	c.logged = err.Error()
	c.env.Infof("%s: an old route is not closed yet: %v", c.name, err)
}
