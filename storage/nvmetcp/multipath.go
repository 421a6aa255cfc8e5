package nvmetcp

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/storage/block"
)

// checkPause is between two checks by one controller, however many events it reports.
const checkPause = 20 * time.Millisecond

// The least penalties of a path: after it has failed a command, and after it has lost its controller
// with commands that were stuck.
const errorPenalty, stuckPenalty = 10 * time.Second, time.Minute

// mode is how a Registry and a Disk differ to their paths.
type mode interface {
	// needsKey reports whether an operation may go only by a keyed controller. multipath.mu is held.
	needsKey(block.Op) bool
	// repeats reports whether requests that fail by one path are sent again by another.
	repeats() bool
	// audit checks the reservation by a controller.
	audit(*controller)
	// changed is told of each change of the paths or the namespace.
	changed()
}

// multipath keeps a controller on each path, and sends each request once.
type multipath struct {
	config Config
	mode   mode
	life   context.Context
	stop   context.CancelFunc
	work   sync.WaitGroup // the goroutines of the paths

	mu      sync.Mutex // protects the fields below, the paths, and their controllers' state
	paths   []*path    // only appended to
	host    hostID     // of new controllers
	ns      namespace
	turn    int       // the path that took the last request
	unused  []*task   // free list
	active  int       // requests that have not completed
	idle    sync.Cond // active is 0
	quiet   time.Time // from when no lost controller can execute an unanswered write
	dropped time.Time // when a path last lost or replaced a controller
	abort   *abort    // the last one
	closed  bool
}

// path is one portal.
type path struct {
	portal     string
	controller *controller   // nil while it is down
	why        error         // it is down
	penalty    block.Penalty // ranks it behind all paths without one
	unwanted   bool          // SetPortals has left it out
	retired    bool          // and so it gets no more controllers
}

// open connects all paths. It returns when each was tried once, or soon after the first is up.
func (m *multipath) open(ctx context.Context, c Config, mode mode) error {
	if err := c.check(); err != nil {
		return err
	}
	m.config = c
	m.mode = mode
	m.host = c.hostID(0)
	m.idle.L = &m.mu
	m.life, m.stop = context.WithCancel(context.Background())
	for _, portal := range c.Portals {
		m.paths = append(m.paths, &path{portal: portal})
	}
	results := make(chan error, len(m.paths))
	for _, p := range m.paths {
		m.work.Go(func() {
			err := m.reconnect(m.life, p)
			if err != nil {
				err = fmt.Errorf("NVMe/TCP: %s at %s: %w", c.Subsystem, p.portal, err)
			}
			results <- err
			m.maintain(p)
		})
	}
	var failures []error
	var enough <-chan time.Time
	for range m.paths {
		select {
		case err := <-results:
			if err != nil {
				failures = append(failures, err)
			} else if enough == nil {
				enough = time.After(c.timeouts.stagger)
			}
		case <-enough:
			return nil
		case <-ctx.Done():
			if enough != nil {
				return nil
			}
			m.close()
			return errors.Join(append(failures, fmt.Errorf("NVMe/TCP: %s: %w", c.Subsystem, ctx.Err()))...)
		}
	}
	if enough != nil {
		return nil
	}
	m.close()
	return errors.Join(failures...)
}

// maintain watches a path's controller, and makes a new one when that is lost.
func (m *multipath) maintain(p *path) {
	const firstPause = 100 * time.Millisecond
	for pause := firstPause; ; pause = min(2*pause, m.config.timeouts.retry) {
		for c := m.current(p); c != nil; c = m.current(p) {
			began := time.Now()
			m.watch(c)
			m.remove(p, c)
			if time.Since(began) > m.config.timeouts.retry {
				pause = firstPause
			}
		}
		if !sleep(m.life, pause) {
			return
		}
		if m.current(p) == nil && m.reconnect(m.life, p) == nil {
			m.config.Log("NVMe/TCP: %s: the path by %s is up", m.config.Subsystem, p.portal)
		}
	}
}

func (m *multipath) current(p *path) *controller {
	m.mu.Lock()
	defer m.mu.Unlock()
	return p.controller
}

var errReplaced = errors.New("the host identifier has changed")

// reconnect gives a path a controller with the current host identifier, replacing one with
// another.
func (m *multipath) reconnect(ctx context.Context, p *path) error {
	m.mu.Lock()
	host, retired := m.host, p.retired
	m.mu.Unlock()
	if retired {
		return errRetired
	}
	c, ns, err := connect(ctx, &m.config, p.portal, host)

	m.mu.Lock()
	spare := c
	switch old := p.controller; {
	case err != nil:
	case m.closed:
		err = block.ErrGone
	case p.retired:
		err = errRetired
	case host != m.host:
		err = errReplaced
	case old != nil && old.host == host && old.life.Err() == nil: // another attempt was faster
	default:
		if err = m.adopt(c, ns); err == nil {
			p.controller, spare = c, old
			if old != nil {
				m.dropped = time.Now()
			}
		}
	}
	p.why = err
	m.mu.Unlock()
	if spare != nil {
		spare.close(errReplaced)
	}
	if err == nil {
		m.mode.changed()
	}
	return err
}

// adopt stores what a controller says of the namespace, if it is the same one. m is locked.
func (m *multipath) adopt(c *controller, ns namespace) error {
	switch old := &m.ns.info; {
	case ns.info.WWN == "" && len(m.paths) > 1:
		return fmt.Errorf("%w: %w", ErrUnusable, errNoIdentifier)
	case old.Sector != 0 && (ns.info.WWN != old.WWN || ns.info.Sector != old.Sector):
		return errOtherNamespace
	}
	m.ns, c.access = ns, ns.access
	return nil
}

// watch checks namespace and reservation by a controller, until that is lost.
func (m *multipath) watch(c *controller) {
	defer context.AfterFunc(m.life, func() { c.fail(block.ErrGone) })()
	for {
		m.mode.audit(c)
		m.mu.Lock()
		wait := m.config.timeouts.poll
		if c.access == inaccessible || !c.keyed && m.mode.needsKey(block.Write) {
			wait = m.config.timeouts.tick
		}
		m.mu.Unlock()
		sleep(c.life, checkPause)
		select {
		case <-c.life.Done():
			return
		case <-c.recheck:
		case <-time.After(wait):
		}
		ns, err := c.readNamespace()
		m.mu.Lock()
		changed := ns.info != m.ns.info || ns.access != c.access
		if err == nil {
			err = m.adopt(c, ns)
		}
		m.mu.Unlock()
		if err != nil {
			c.fail(err)
		} else if changed {
			m.mode.changed()
		}
	}
}

// remove takes a lost controller off its path.
func (m *multipath) remove(p *path, c *controller) {
	why := context.Cause(c.life)
	m.mu.Lock()
	down := p.controller == c
	if down {
		p.controller, p.why, m.dropped = nil, why, time.Now()
		if errors.Is(why, errStuck) {
			p.penalty.Impose(why, stuckPenalty)
		}
	}
	m.mu.Unlock()
	if down && m.life.Err() == nil {
		m.config.Log("NVMe/TCP: %s: the path by %s is down: %v", m.config.Subsystem, p.portal, why)
		m.mode.changed()
	}
	c.work.Wait()
}

// usable reports whether a controller, which may be nil, reaches the namespace. multipath.mu is held.
func (c *controller) usable() bool {
	return c != nil && c.access != inaccessible && c.alive()
}

// penalize ranks a controller's path last for a while. m is locked.
func (m *multipath) penalize(c *controller, why error) {
	for _, p := range m.paths {
		if p.controller == c {
			p.penalty.Impose(why, errorPenalty)
		}
	}
}

// rank orders the usable paths: by ANA state, and those with a penalty last. multipath.mu is held.
func (p *path) rank() access {
	if p.penalty.Active() {
		return p.controller.access + inaccessible
	}
	return p.controller.access
}

// pick returns the next of the controllers with the best rank, or nil. m is locked.
func (m *multipath) pick(keyed bool) (best *controller) {
	start, rank := m.turn+1, optimized
	for i := range m.paths {
		at := (start + i) % len(m.paths)
		if c := m.paths[at].controller; c.usable() && (c.keyed || !keyed) && (best == nil || m.paths[at].rank() < rank) {
			best, rank, m.turn = c, m.paths[at].rank(), at
		}
	}
	return best
}

// takes reports whether pick would find a controller. m is locked.
func (m *multipath) takes(op block.Op) bool {
	for _, p := range m.paths {
		if c := p.controller; c.usable() && (c.keyed || !m.mode.needsKey(op)) {
			return true
		}
	}
	return false
}

// setKeyed marks all present controllers that have the current host identifier. m is locked.
func (m *multipath) setKeyed(keyed bool) {
	for _, p := range m.paths {
		if c := p.controller; c != nil {
			c.keyed = keyed && c.host == m.host
		}
	}
}

// disconnect gives up the controllers that have a matching request.
func (m *multipath) disconnect(why error, match func(*block.Request) bool) {
	matches := func(c *command) bool {
		t, ok := c.owner.(*task)
		return ok && match(t.request)
	}
	for _, p := range m.allPaths() {
		if c := m.current(p); c != nil && c.has(matches) {
			c.fail(why)
		}
	}
}

func anyRequest(*block.Request) bool { return true }

// close waits for an abort and the requests in flight, for a limited time, and ends all controllers.
func (m *multipath) close() {
	ctx, cancel := context.WithTimeout(m.life, m.config.timeouts.command)
	defer cancel()
	_ = m.awaitAbort(ctx) // if it is cut short, its marker stays
	late := time.AfterFunc(m.config.timeouts.closing, m.stop)
	m.mu.Lock()
	for m.closed = true; m.active > 0; {
		m.idle.Wait()
	}
	m.mu.Unlock()
	late.Stop()
	m.stop()
	m.work.Wait()
	for _, p := range m.allPaths() {
		if c := m.current(p); c != nil { // Register has just made it
			c.close(block.ErrGone)
		}
	}
}

// Info implements block.Disk.
func (m *multipath) Info() block.Info {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.ns.info
}

// Paths returns the multipath status.
func (m *multipath) Paths() (all []block.Path) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, p := range m.paths {
		if p.retired {
			continue
		}
		x := block.Path{Portal: p.portal, State: "down"}
		switch c := p.controller; {
		case c == nil && p.why != nil:
			x.Why = p.why.Error()
		case c == nil:
		case c.silentSince.Load() != nil:
			x.Why = "no answer to Keep Alive"
		case c.access != inaccessible && p.penalty.Active():
			x.State, x.Why = "slower", p.penalty.Why.Error()
		default:
			x.State = c.access.state()
		}
		all = append(all, x)
	}
	return all
}
