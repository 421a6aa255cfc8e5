package rfb

import (
	"sync"
	"sync/atomic"

	"ringo/internal/locked"
)

// Relay is a Screen and an Input that mirror another RFB server. Its viewer
// keeps its session while the connections to that server come and go.
type Relay struct {
	client atomic.Pointer[Client] // nil between connections, when input is dropped

	mu     sync.Mutex
	latest Picture
	polled Picture // only Poll's caller uses it
}

// NewRelay makes a Relay with the size of a Client's screen.
func NewRelay(c *Client) *Relay {
	r := new(Relay)
	r.latest.take(&c.Picture)
	r.client.Store(c)
	return r
}

// Follow shows the Client's screen, and gives it the input, until its connection fails.
func (r *Relay) Follow(c *Client) error {
	r.client.Store(c)
	defer r.client.Store(nil)
	for all := true; ; all = false {
		if err := c.Update(all); err != nil {
			return err
		}
		locked.Do(&r.mu, func() { r.latest.take(&c.Picture) })
	}
}

// Poll implements Screen.
func (r *Relay) Poll() Frame {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.polled.changed)
	r.polled.take(&r.latest)
	return &r.polled
}

// Key implements Input. Follow notices a connection that has failed.
func (r *Relay) Key(code uint16, down bool) {
	if c := r.client.Load(); c != nil {
		_ = c.Key(code, down)
	}
}

// Pointer implements Input.
func (r *Relay) Pointer(x, y, _, _ int, buttons uint8, wheel int) {
	if c := r.client.Load(); c != nil {
		_ = c.Pointer(x, y, buttons, wheel)
	}
}
