package nvmetcp

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"
)

// Types of Fabrics commands, and the properties that they reach.
const (
	fabricsSet     = 0
	fabricsConnect = 1
	fabricsGet     = 4

	propertyCAP  = 0x00
	propertyCC   = 0x14
	propertyCSTS = 0x1c
)

const adminDepth = 31

// controller is one association with the subsystem. It is never reconnected.
type controller struct {
	config    *Config
	portal    string
	host      hostID
	admin, io *queue                   // io is the first I/O queue, which has the reservation commands too
	extra     atomic.Pointer[[]*queue] // the other I/O queues
	crowded   signal                   // asks for another
	abilities
	life    context.Context // its cause says why the controller was given up
	fail    context.CancelCauseFunc
	work    sync.WaitGroup // its goroutines
	recheck signal         // of the namespace and the reservation

	running     atomic.Bool               // start has set all of the above
	silentSince atomic.Pointer[time.Time] // nil unless the answer to Keep Alive is overdue

	// multipath.mu protects the rest.
	access access
	keyed  bool // the current key was found registered by this controller
}

// signal wakes a goroutine. It has room for one wake-up.
type signal chan struct{}

func (s signal) raise() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// connect makes a controller and reads the namespace. ctx bounds only that.
func connect(ctx context.Context, config *Config, portal string, host hostID) (*controller, namespace, error) {
	return connectBy(ctx, config, portal, host, (*controller).start)
}

// connectBy creates a controller and calls start to initialize it.
func connectBy(ctx context.Context, config *Config, portal string, host hostID, start func(*controller, func()) (namespace, error)) (*controller, namespace, error) {
	c := &controller{config: config, portal: portal, host: host, recheck: make(signal, 1), crowded: make(signal, 1)}
	c.life, c.fail = context.WithCancelCause(context.Background())
	limit := config.timeouts.connect
	overdue := time.AfterFunc(limit, func() { c.fail(fmt.Errorf("no answer within %v", limit)) })
	defer overdue.Stop()
	stop := context.AfterFunc(ctx, func() { c.fail(context.Cause(ctx)) })
	ns, err := start(c, func() { overdue.Reset(limit) })
	if !stop() {
		err = context.Cause(ctx)
	}
	if err == nil {
		return c, ns, nil
	}
	if c.life.Err() != nil && Transient(err) {
		err = context.Cause(c.life)
	}
	c.close(err)
	return nil, ns, err
}

// close gives the controller up, and waits until its commands have ended.
func (c *controller) close(why error) {
	c.fail(why)
	c.work.Wait()
}

// enableAdmin enables the controller with only its admin queue.
func (c *controller) enableAdmin(step func()) (id uint16, capabilities uint64, err error) {
	const anyController = 0xffff
	if c.admin, err = c.dial(c.life, c.fail, step, adminDepth, fabricsCapsule); err != nil {
		return 0, 0, err
	}
	if id, err = c.join(c.admin, 0, anyController); err != nil {
		return 0, 0, err
	}
	if capabilities, err = c.enable(step); err != nil {
		return 0, 0, fmt.Errorf("enabling the controller: %w", err)
	}
	return id, capabilities, nil
}

// startAdmin enables and identifies the controller, keeps it alive, and returns its ID.
func (c *controller) startAdmin(step func()) (id uint16, err error) {
	id, capabilities, err := c.enableAdmin(step)
	if err != nil {
		return 0, err
	}
	c.work.Go(c.keepAlive)
	step()
	c.abilities, err = c.identify(capabilities)
	return id, err
}

// start takes the controller through its initialization. It calls step before each exchange.
func (c *controller) start(step func()) (ns namespace, err error) {
	id, err := c.startAdmin(step)
	if err != nil {
		return ns, err
	}
	step()
	const featureEvents = 0x0b
	queues, err := c.askForQueues()
	if err != nil {
		return ns, fmt.Errorf("asking for an I/O queue: %w", err)
	}
	if c.events != 0 {
		if _, err := c.admin.exec(c.life, newEntry(opSetFeatures, 0, featureEvents, c.events), nil); err != nil {
			return ns, fmt.Errorf("asking for events: %w", err)
		}
	}
	step()
	if ns, err = c.readNamespace(); err != nil {
		return ns, err
	}
	if c.io, err = c.dial(c.life, c.fail, step, c.depth, c.capsule); err != nil {
		return ns, err
	}
	if _, err := c.join(c.io, 1, id); err != nil {
		return ns, err
	}
	c.running.Store(true)
	c.work.Go(c.watchCommands)
	c.work.Go(c.awaitEvents)
	c.work.Go(func() { c.addQueues(id, queues) })
	return ns, nil
}

// dial opens the connection of a queue, which lasts as long as life. fail must end life.
func (c *controller) dial(life context.Context, fail func(error), step func(), depth int, capsule uint32) (*queue, error) {
	step()
	conn, err := c.config.Dial(life, "tcp", c.portal)
	if err != nil {
		return nil, err
	}
	c.work.Go(func() {
		<-life.Done()
		if tcp, ok := conn.(interface{ SetLinger(int) error }); ok {
			_ = tcp.SetLinger(0) // what TCP has not delivered must not arrive later
		}
		_ = conn.Close()
	})
	step()
	f, err := handshake(conn, !c.config.WithoutDigests)
	if err != nil {
		return nil, err
	}
	step()
	q := newQueue(conn, f, depth, capsule)
	c.work.Go(func() { q.run(fail) })
	return q, nil
}

// join sends Connect, and returns the controller's identifier.
func (c *controller) join(q *queue, number, id uint16) (uint16, error) {
	const noFlowControl, needsAuthentication = 1 << 2, 3 << 17
	var kato uint32
	if number == 0 {
		kato = uint32(c.config.timeouts.kato.Milliseconds())
	}
	data := make([]byte, 1024)
	copy(data, c.host[:])
	le.PutUint16(data[16:], id)
	copy(data[256:], c.config.Subsystem)
	copy(data[512:], c.config.Host)
	e := newEntry(opFabrics, fabricsConnect, uint32(number)<<16, uint32(len(q.slots))|noFlowControl<<16, kato)
	result, err := q.exec(c.life, e, data)
	var s status
	errors.As(err, &s)
	switch {
	case s == statusConnectHost:
		return 0, fmt.Errorf("%w: it does not admit the host %s", ErrRefused, c.config.Host)
	case s == statusConnectInvalid && number == 0:
		return 0, fmt.Errorf("%w: it has no such subsystem, or rejects another parameter of Connect", ErrRefused)
	case s != 0:
		return 0, fmt.Errorf("the Connect command fails with the status %03XH", uint16(s))
	case err == nil && result&needsAuthentication != 0:
		return 0, fmt.Errorf("%w: it demands in-band authentication, which Ringo lacks", ErrRefused)
	}
	return uint16(result), err
}

// enable starts the controller for the NVM command set, and returns its capabilities.
func (c *controller) enable(step func()) (uint64, error) {
	const wide, enabled, entrySizes, ready, fatal = 1, 1, 6<<16 | 4<<20, 1, 2
	step()
	capabilities, err := c.admin.exec(c.life, newEntry(opFabrics, fabricsGet, wide, propertyCAP), nil)
	if err != nil {
		return 0, err
	}
	step()
	pageSize := uint32(capabilities >> 48 & 0xf)
	if _, err := c.admin.exec(c.life, newEntry(opFabrics, fabricsSet, 0, propertyCC, enabled|entrySizes|pageSize<<7), nil); err != nil {
		return 0, err
	}
	limit := max(time.Duration(byte(capabilities>>24))*500*time.Millisecond, c.config.timeouts.connect) // CAP.TO
	for end := time.Now().Add(limit); ; {
		step()
		state, err := c.admin.exec(c.life, newEntry(opFabrics, fabricsGet, 0, propertyCSTS), nil)
		if err == nil && state&fatal != 0 {
			err = errors.New("it reports a fatal status")
		}
		if err != nil || state&ready != 0 {
			return capabilities, err
		}
		if !ahead(end) {
			return 0, fmt.Errorf("it is not ready after %v", limit)
		}
		sleep(c.life, 10*time.Millisecond)
	}
}

// awaitEvents asks for a check after each asynchronous event. A controller that refuses them is
// only polled.
func (c *controller) awaitEvents() {
	for {
		result, err := c.admin.exec(c.life, newEntry(opAsyncEvent, 0), nil)
		if err != nil {
			return
		}
		// Reading its log page unmasks an event. The check reads the ANA page.
		switch page := uint32(result >> 16 & 0xff); page {
		case logChangedNamespaces:
			_, _ = c.readLog(page, 4096)
		case logReservation:
			_, _ = c.readLog(page, 64)
		}
		c.recheck.raise()
		sleep(c.life, checkPause)
	}
}

// sleep waits, and reports whether ctx still lasts.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
