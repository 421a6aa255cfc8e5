package route

import (
	"context"
	"errors"
	"sync"
	"time"

	"ringo/internal/oplock"
	"ringo/internal/wait"
	"ringo/storage/block"
)

const (
	connectTimeout = 10 * time.Second
	// firstAttempt is how long a node that has started waits for its own paths before it asks a peer.
	firstAttempt = 2 * time.Second
)

var errNoPath = errors.New("all paths are down")

// paths is the node's own connection to a LUN.
type paths struct {
	router  *Router
	fencing oplock.Mutex // one change of the registrations at a time

	mu       sync.Mutex // protects the fields below
	registry block.Registry
	free     func() error
	err      error // why there is no registry; nil before the first attempt has ended
	upSince  time.Time
}

// connect opens the LUN, and retries until that succeeds. A SAN's registry reconnects by itself; a
// node's disk that has failed is opened anew.
func (p *paths) connect() {
	r := p.router
	if _, l := r.lun(); r.local && l.Node != r.env.Node {
		p.set(nil, nil, errors.New("it is a disk of node "+l.Node))
		return
	}
	for pause := time.Second; ; pause = min(2*pause, connectTimeout) {
		if registry, _ := p.get(); registry == nil {
			p.open()
		} else if !r.local {
			return
		} else if registry.State().Up == 0 {
			p.close()
		}
		if !wait.Sleep(r.life, pause) {
			return
		}
	}
}

func (p *paths) open() {
	r := p.router
	ctx, cancel := context.WithTimeout(r.life, connectTimeout)
	defer cancel()
	_, l := r.lun()
	registry, free, err := r.env.Open(ctx, l)
	if err != nil {
		p.set(nil, nil, err)
		return
	}
	registry.OnChange(r.events.Notify)
	p.set(registry, free, nil)
}

func (p *paths) set(registry block.Registry, free func() error, err error) {
	p.mu.Lock()
	p.registry, p.free, p.err = registry, free, err
	p.mu.Unlock()
	p.router.events.Notify()
}

func (p *paths) close() {
	p.mu.Lock()
	free := p.free
	p.mu.Unlock()
	p.set(nil, nil, errNoPath)
	if free != nil {
		_ = free() // no request is left that could report an error
	}
}

// get returns the registry, or why there is none. Both are nil during the first attempt.
func (p *paths) get() (block.Registry, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.registry, p.err
}

// up returns the registry if it has a path, and for how long it has had one without a break.
func (p *paths) up() (block.Registry, time.Duration) {
	registry, _ := p.get()
	up := registry != nil && registry.State().Up > 0
	p.mu.Lock()
	defer p.mu.Unlock()
	if !up {
		p.upSince = time.Time{}
		return nil, 0
	}
	if p.upSince.IsZero() {
		p.upSince = time.Now()
	}
	return registry, time.Since(p.upSince)
}

// holdLimit is how long requests wait for a route before they fail.
func (p *paths) holdLimit() time.Duration {
	registry, _ := p.get()
	if registry != nil && registry.RestartTime() > 0 {
		return registry.RestartTime()
	}
	return holdLimit
}
