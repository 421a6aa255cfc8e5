package stack

import (
	"sync"
	"time"

	"gvisor.dev/gvisor/pkg/tcpip"
	"gvisor.dev/gvisor/pkg/tcpip/transport/tcp"

	"ringo/memory/budget"
)

// A stack charges each TCP connection for its buffers. Whoever accepts or dials bounds the number
// of open ones. What clients decide beyond that, larger buffers and unsent data of closed
// connections, comes out of clientBudget.
const (
	connBytes    = receiveBuffer + sendBuffer
	clientBudget = 32 << 20
	// A closed connection is looked at after firstLook, and then at twice the interval each time,
	// up to lastLook. It may send for orphanGrace without the budget.
	firstLook   = 10 * time.Millisecond
	orphanGrace = time.Second
	lastLook    = 10 * time.Second
)

// accounts holds the memory accounts of one stack.
type accounts struct{ all, clients *budget.Account }

func newAccounts(a *budget.Account, limit uint64) accounts {
	return accounts{a, budget.Capped(a, limit)}
}

// charge is what one connection has on them.
type charge struct {
	accounts
	endpoint tcpip.Endpoint
	accepted bool

	mu            sync.Mutex
	own           uint64 // on all
	shared        uint64 // on clients
	send, receive int64  // the sizes of the buffers that are paid for
	closed        bool
}

func (a accounts) open(e tcpip.Endpoint, accepted bool) *charge {
	a.all.Force(connBytes)
	return &charge{accounts: a, endpoint: e, accepted: accepted, own: connBytes, send: sendBuffer, receive: receiveBuffer}
}

// update pays for the buffers, which netstack enlarges as the connection gets faster. A client's
// buffer that does not fit the budget goes back to its last size for good.
func (c *charge) update() {
	c.mu.Lock()
	defer c.mu.Unlock()
	options := c.endpoint.SocketOptions()
	if !c.pay(&c.send, options.GetSendBufferSize()) {
		options.SetSendBufferSize(c.send, true)
	}
	if !c.pay(&c.receive, options.GetReceiveBufferSize()) {
		options.SetReceiveBufferSize(c.receive, true)
	}
}

func (c *charge) pay(paid *int64, size int64) bool {
	if size <= *paid || c.closed {
		return true
	}
	switch more := uint64(size - *paid); {
	case !c.accepted:
		c.all.Force(more)
		c.own += more
	case c.clients.Take(more):
		c.shared += more
	default:
		return false
	}
	*paid = size
	return true
}

// close gives the charge back when the peer has acknowledged all data. guard is the core's.
func (c *charge) close(guard func(func())) {
	if c.markClosed() {
		c.linger(guard, firstLook)
	}
}

func (c *charge) markClosed() (first bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	first = !c.closed
	c.closed = true
	return first
}

// linger resets a connection whose unsent data does not fit the budget, as Linux does with
// too many orphans.
func (c *charge) linger(guard func(func()), wait time.Duration) {
	sending := false // also if netstack has failed
	guard(func() {
		switch tcp.EndpointState(c.endpoint.State()) {
		case tcp.StateEstablished, tcp.StateCloseWait, tcp.StateFinWait1, tcp.StateClosing, tcp.StateLastAck:
			sending = true
		}
		if !sending || wait <= orphanGrace || c.own == 0 || !c.accepted {
			return
		}
		if sending = c.clients.Take(c.own); sending {
			c.all.Give(c.own)
			c.own, c.shared = 0, c.shared+c.own
		} else {
			c.endpoint.Abort()
		}
	})
	if sending {
		time.AfterFunc(wait, func() { c.linger(guard, min(2*wait, lastLook)) })
		return
	}
	c.all.Give(c.own)
	c.clients.Give(c.shared)
}
