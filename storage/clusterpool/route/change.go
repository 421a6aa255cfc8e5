package route

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"ringo/internal/wait"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/remote"
)

const (
	// drainTime is how long requests in flight may take when a route is given up.
	drainTime       = time.Second
	registerTimeout = 10 * time.Second
	dialTimeout     = 1500 * time.Millisecond
	dialedPeers     = 4 // at once
	retryPause      = 250 * time.Millisecond
	// firstHoldoff is how long a path must work before a redirected node returns to it. It doubles
	// each time that the node is redirected again within lastHoldoff.
	firstHoldoff = 10 * time.Second
	lastHoldoff  = 10 * time.Minute
	// enrollPause is the least time between two changes that only add a path to the route.
	enrollPause = 5 * time.Second
)

// changer is the goroutine that changes a router's route.
type changer struct {
	*Router
	events *wait.Watch
	born   time.Time

	current transport // nil while there is no route
	began   time.Time
	number  uint32 // the last one that was used for a key or a connection
	drained uint32 // routes from this number on have no write in doubt
	dials   int
	// hostRoute is the last route that this node has seen a disk's own node commit.
	hostRoute uint32

	holdoff    time.Duration
	returnedAt time.Time // from the last redirection
	directAt   time.Time // no direct route is tried before, since the array has refused one
	logged     string
}

func (c *changer) run() {
	c.events, c.born = c.Router.events.Watch(), time.Now()
	defer c.events.Close()
	defer c.giveUp()
	for c.life.Err() == nil {
		for c.current != nil && c.works() && !c.improvable() {
			_, l := c.lun()
			c.noteHostRoute(l)
			if info := c.current.Info(); info.Size != c.queue.state().info.Size {
				c.queue.resize(info)
				c.manager.changed.Notify()
			}
			if !c.await(c.events, c.reviewInterval()) {
				return
			}
		}
		c.giveUp()
		if err := c.change(); err != nil {
			c.report(err)
			wait.Sleep(c.life, c.pause())
		}
	}
}

// pause is the time between two attempts to find a route. It grows during a long outage, in which every
// node keeps dialling its peers.
func (c *changer) pause() time.Duration {
	return min(max(time.Since(c.queue.state().heldSince)/10, retryPause), 4*retryPause)
}

// reviewInterval is how soon the mere passing of time can make a route improvable, or a disk hung.
func (c *changer) reviewInterval() time.Duration {
	if registry, _ := c.paths.up(); registry != nil && (c.current != registry || registry.State().Up > registry.State().Registered) {
		return time.Second
	}
	if c.local {
		return diskStallLimit / 10
	}
	return time.Hour
}

// valid reports whether the current route is still in the catalog, and its transport is connected.
func (c *changer) valid() bool {
	if _, l := c.lun(); !l.Routes[c.env.Node].Same(catalog.Route{Node: c.env.Node, Number: c.number}) {
		return false
	}
	if peer, ok := c.current.(*remote.Client); ok {
		return peer.Err() == nil
	}
	return c.current.(block.Registry).State().Registered > 0
}

func (c *changer) works() bool { return c.queue.state().sending && c.valid() && !c.diskHangs() }

// diskHangs reports whether this node's own disk has stopped answering. Unlike a SAN it has no connection
// that would time out, so only giving up the route takes its requests back.
func (c *changer) diskHangs() bool {
	_, own := c.current.(*Local)
	q := c.queue.state()
	return own && q.flying > 0 && time.Since(q.progress) >= diskStallLimit
}

// improvable reports whether a new route would be direct, or have more paths.
func (c *changer) improvable() bool {
	registry, upFor := c.paths.up()
	switch {
	case registry == nil || time.Now().Before(c.directAt):
		return false
	case c.current != registry:
		return upFor >= c.holdoff
	}
	s := registry.State()
	return s.Up > s.Registered && time.Since(c.began) >= enrollPause
}

// giveUp is step 1. Afterwards no request is in flight.
func (c *changer) giveUp() {
	c.queue.hold()
	if c.current == nil {
		return
	}
	lost := false
	if peer, ok := c.current.(*remote.Client); ok {
		lost = peer.Err() != nil
		defer peer.Close()
	} else {
		lost = c.current.(block.Registry).State().Up == 0 || c.diskHangs()
	}
	c.strand(lost)
	for limit := time.Now().Add(drainTime); c.queue.state().flying > 0; {
		if !time.Now().Before(limit) || c.life.Err() != nil {
			c.current.Disconnect()
			limit = time.Now().Add(drainTime)
		}
		select {
		case <-c.events.C:
		case <-time.After(time.Until(limit)):
		}
	}
	c.current = nil
	c.setRoute(catalog.Route{})
}

func (c *changer) strand(stranded bool) {
	c.update(func() { c.stranded = stranded })
	if stranded {
		c.stopExport()
	}
}

// noteHostRoute reports whether l is another node's disk, and that node has committed a route to it since the last
// call. Such a route shows that node and disk work, so the disk must not count as failed while one dial is under way.
// Between distant nodes a dial alone can outlast diskGrace.
func (c *changer) noteHostRoute(l *catalog.LUN) (renewed bool) {
	number := l.Routes[l.Node].Number
	if l.Node == c.env.Node || number <= c.hostRoute {
		return false
	}
	c.hostRoute = number
	return true
}

// awaitsHostRoute reports whether l is another node's disk, and that node may still be committing a route to it.
// Until then there is nobody to dial, so a failed attempt says nothing about the disk.
func (c *changer) awaitsHostRoute(l *catalog.LUN) bool {
	if !c.local || l.Node == c.env.Node || l.Routes[l.Node].Number != 0 {
		return false
	}
	return time.Since(c.queue.state().heldSince) < hostRouteGrace
}

// change is steps 2 to 5.
func (c *changer) change() error {
	s, l := c.lun()
	q := c.queue.state()
	if limit := c.paths.holdLimit(); time.Since(q.heldSince) >= limit {
		c.queue.refuse(fmt.Errorf("%s: %w for %v", c.name, ErrUnreachable, limit))
	}
	if registry, err := c.paths.get(); s.Nodes[c.env.Node] == 0 || registry == nil && err == nil && time.Since(c.born) < firstAttempt {
		c.await(c.events, retryPause)
		return nil
	}
	c.number = max(c.number, l.Last[c.env.Node]) + 1
	c.drained = max(cmp.Or(c.drained, c.number), q.doubt+1)
	if c.noteHostRoute(l) {
		c.strand(false)
	}
	t, via, err := c.connect(s, l)
	c.strand(err != nil && !c.awaitsHostRoute(l))
	if err != nil {
		return err
	}
	c.current, c.began = t, time.Now()
	if err := c.manager.propose(c.life, &catalog.Change{Route: &catalog.NewRoute{LUN: c.id, Number: c.number, Via: via, Drained: c.drained}}); err != nil {
		return err
	}
	c.setRoute(catalog.Route{Node: c.env.Node, Number: c.number, Via: via})
	for {
		if !c.valid() {
			return nil
		}
		if _, l := c.lun(); q.doubt == 0 || !l.Open(catalog.Route{Node: c.env.Node, Number: q.doubt}) {
			break
		}
		if time.Since(c.began) >= changeLimit || !c.await(c.events, time.Second) {
			return errors.New("its last route is not closed yet")
		}
	}
	c.queue.resume(t, c.number)
	c.announce(via)
	return nil
}

// connect is step 2.
func (c *changer) connect(s *catalog.State, l *catalog.LUN) (t transport, via string, err error) {
	registry, _ := c.paths.up()
	_, err = c.paths.get()
	if registry != nil && !time.Now().Before(c.directAt) {
		if err = c.register(registry, l, Key(c.env.Cluster, s.Nodes[c.env.Node], c.number)); err == nil {
			c.update(func() { c.why = nil })
			c.startExport()
			return registry, "", nil
		}
		if registry.State().Up > 0 {
			c.directAt = time.Now().Add(time.Second)
		} else {
			err = errNoPath
		}
	} else if registry != nil {
		err = c.Status().Why
	}
	err = cmp.Or(err, errNoPath)
	c.update(func() { c.why = err })
	c.stopExport()
	peer, via := c.dial(l)
	if peer == nil {
		return nil, "", err
	}
	if registry != nil {
		c.directAt = time.Now().Add(c.holdoff)
	}
	return peer, via, nil
}

// register gives the LUN a key. The header is read before, so that a stranger's LUN is not reserved,
// and afterwards, since another cluster may have adopted it and preempted the keys that it saw.
func (c *changer) register(registry block.Registry, l *catalog.LUN, key uint64) error {
	ctx, cancel := context.WithTimeout(c.life, registerTimeout)
	defer cancel()
	defer context.AfterFunc(ctx, registry.Disconnect)()
	c.paths.fencing.Lock()
	defer c.paths.fencing.Unlock()
	if err := c.env.Verify(registry, l); err != nil {
		return err
	}
	if err := registry.Register(ctx, key); err != nil {
		return fmt.Errorf("it does not register this node: %w", err)
	}
	return c.env.Verify(registry, l)
}

// dial connects to the first of some peers with direct routes that answers.
func (c *changer) dial(l *catalog.LUN) (*remote.Client, string) {
	peers := slices.DeleteFunc(directNodes(l), func(name string) bool { return name == c.env.Node })
	ctx, cancel := context.WithTimeout(c.life, dialTimeout)
	defer cancel()
	type answer struct {
		client *remote.Client
		peer   string
	}
	answers, n := make(chan answer), min(len(peers), dialedPeers)
	hello := remote.Hello{LUN: uint64(c.id), Number: c.number}
	for range n {
		c.dials++
		peer := peers[c.dials%len(peers)]
		go func() {
			var client *remote.Client
			if conn, err := c.env.Dial(ctx, peer); err == nil {
				client, _ = remote.Open(ctx, conn, hello, c.Router.events.Notify) // the peer logs its reason
			}
			answers <- answer{client, peer}
		}()
	}
	var first answer
	for range n {
		if a := <-answers; a.client != nil && first.client == nil {
			first = a
			cancel()
		} else if a.client != nil {
			a.client.Disconnect()
		}
	}
	return first.client, first.peer
}

// directNodes lists the nodes that have direct routes to a LUN.
func directNodes(l *catalog.LUN) []string {
	return slices.DeleteFunc(slices.Collect(sortedKeys(l.Routes)), func(name string) bool { return l.Routes[name].Via != "" })
}

// announce logs a new route if it differs in kind from the last, and adapts the holdoff.
func (c *changer) announce(via string) {
	c.manager.changed.Notify()
	last := c.logged
	c.logged = via
	switch {
	case via == last:
	case via == "":
		c.returnedAt = time.Now()
		c.env.Infof("%s: I/O is direct again", c.name)
	case c.local:
	default:
		c.holdoff = min(2*c.holdoff, lastHoldoff)
		if c.returnedAt.IsZero() || time.Since(c.returnedAt) > lastHoldoff {
			c.holdoff = firstHoldoff
		}
		c.env.Warnf("%s: I/O is redirected through node %s: %v", c.name, via, c.Status().Why)
	}
}

// report logs why there is no route, once the LUN counts as failed.
func (c *changer) report(err error) {
	if text := err.Error(); text != c.logged && c.life.Err() == nil && c.Status().Failed {
		c.logged = text
		c.env.Warnf("%s: there is no route, neither direct nor through a peer: %v", c.name, err)
	}
}
