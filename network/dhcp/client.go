package dhcp

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"time"

	"ringo/network/ether"
)

// Times between questions while there is no address, and when the log says that nobody
// answers.
const (
	firstRetry = time.Second
	lastRetry  = 64 * time.Second
	complain   = 10 * time.Second
	// afterDecline keeps a server that offers a taken address over and over from
	// filling the network.
	afterDecline = 10 * time.Second
)

// Config is what a client needs.
type Config struct {
	MAC  ether.MAC
	Name string // the node's, which servers may put into DNS
	// Send puts a frame on the network.
	Send func(frame []byte)
	// Held is a lease that the node has already, and has applied; nil if there is none.
	Held *Lease
	// Renewed is told of each later grant of the same lease. It may be nil.
	Renewed func(*Lease)
	// Apply replaces the node's lease. nil removes it.
	Apply func(*Lease)
	// Taken reports whether another machine has the address, and which.
	Taken func(ctx context.Context, a netip.Addr) (by string, taken bool)
	Log   func(format string, args ...any)
}

// Client asks for an address and keeps it.
type Client struct {
	Config
	answers chan *message
	began   time.Time // to ask
	silent  bool      // the log knows that nobody answers
}

// New makes a client; Run lets it work.
func New(c Config) *Client { return &Client{Config: c, answers: make(chan *message, 16)} }

// Receive takes a frame to the client's port whose headers were checked. It keeps
// nothing of it and does not wait.
func (c *Client) Receive(frame []byte) {
	b, from, ok := unwrap(frame)
	if !ok {
		return
	}
	m, err := read(b, c.MAC)
	if err != nil {
		return
	}
	m.from = from
	select {
	case c.answers <- m:
	default: // servers answer again
	}
}

// Run works until the context ends.
func (c *Client) Run(ctx context.Context) {
	if c.Held != nil {
		c.keep(ctx, c.Held)
	}
	for ctx.Err() == nil {
		l := c.acquire(ctx)
		if l == nil {
			continue
		}
		if by, taken := c.Taken(ctx, l.Address.Addr()); taken {
			c.Log("the DHCP server %v offers %v, which the machine %s has already; the node asks again", l.Server, l.Address.Addr(), by)
			c.send(&query{kind: decline, transaction: rand.Uint32(), address: l.Address.Addr(), server: l.Server}, nil)
			wait(ctx, afterDecline)
			continue
		}
		if ctx.Err() == nil {
			c.Log("the node has the address %v from the DHCP server %v for %v", l.Address, l.Server, l.expire)
			c.Apply(l)
			c.keep(ctx, l)
		}
	}
}

// acquire asks until a server has given an address, with more and more time between
// the questions. nil: the context has ended.
func (c *Client) acquire(ctx context.Context) *Lease {
	c.began = time.Now()
	for retry := firstRetry; ctx.Err() == nil; retry = min(2*retry, lastRetry) {
		next := time.Now().Add(jitter(retry)) // also after a server that refuses at once
		q := query{kind: discover, transaction: rand.Uint32()}
		if offered := c.ask(ctx, &q, time.Until(next), offer); offered != nil {
			q.kind, q.address, q.server = request, offered.Address.Addr(), offered.Server
			if l := c.ask(ctx, &q, max(time.Until(next), firstRetry), ack); l != nil {
				c.silent = false
				return l
			}
		}
		if !c.silent && ctx.Err() == nil && time.Since(c.began) >= complain {
			c.silent = true
			c.Log("no DHCP server gives the node an address; it goes on asking")
		}
		wait(ctx, time.Until(next))
	}
	return nil
}

// keep renews the lease until it is lost.
func (c *Client) keep(ctx context.Context, l *Lease) {
	for {
		wait(ctx, l.renew-time.Since(l.granted))
		next, refused := c.extend(ctx, l)
		switch {
		case ctx.Err() != nil:
			return
		case next == nil:
			why := "it has run out, and no DHCP server has answered"
			if refused {
				why = "the DHCP server has taken it back"
			}
			c.Log("the node has the address %v no more: %s", l.Address, why)
			c.Apply(nil)
			return
		case !next.same(l):
			c.Log("the DHCP server %v has changed what it gives: the node has the address %v", next.Server, next.Address)
			c.Apply(next)
		case c.Renewed != nil:
			c.Renewed(next)
		}
		l = next
	}
}

// extend asks the server of the lease for more time, later all servers, until there is
// an answer or the lease has run out. It asks each time when half of what is left is
// over.
func (c *Client) extend(ctx context.Context, l *Lease) (next *Lease, refused bool) {
	c.began = time.Now()
	for {
		age := time.Since(l.granted)
		if age >= l.expire || ctx.Err() != nil {
			return nil, false
		}
		to, until := l, l.rebind
		if age >= l.rebind {
			to, until = nil, l.expire
		}
		patience := min(max((until-age)/2, minRetry), l.expire-age)
		q := query{kind: request, transaction: rand.Uint32(), client: l.Address.Addr()}
		if next, refused = c.exchange(ctx, &q, to, patience, ack); next != nil || refused {
			return next, refused
		}
	}
}

// ask is an exchange with all servers, where a refusal is no answer.
func (c *Client) ask(ctx context.Context, q *query, patience time.Duration, want kind) *Lease {
	l, _ := c.exchange(ctx, q, nil, patience, want)
	return l
}

// exchange sends a question and waits for an answer to it.
func (c *Client) exchange(ctx context.Context, q *query, to *Lease, patience time.Duration, want kind) (l *Lease, refused bool) {
	c.send(q, to)
	late := time.NewTimer(patience)
	defer late.Stop()
	for {
		select {
		case m := <-c.answers:
			if m.transaction != q.transaction {
				continue
			}
			if m.kind == nak && q.kind == request {
				return nil, true
			}
			if l, ok := m.lease(); ok && m.kind == want {
				return l, false
			}
		case <-late.C:
			return nil, false
		case <-ctx.Done():
			return nil, false
		}
	}
}

// send sends to the server of a lease, by the way that the lease has come, or to all.
func (c *Client) send(q *query, to *Lease) {
	q.seconds = uint16(min(time.Since(c.began)/time.Second, 0xFFFF))
	q.name = c.Name
	hardware, server := ether.Broadcast, everybody
	if to != nil {
		hardware, server = to.via, to.Server
	}
	c.Send(wrap(q.write(c.MAC), c.MAC, hardware, q.client, server))
}

// jitter keeps the machines of a room that are switched on together apart.
func jitter(d time.Duration) time.Duration { return d - d/4 + rand.N(d/2) }

func wait(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}
