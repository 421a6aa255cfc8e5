package proxy

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/control/user/users"
)

// routeTimeout is how long a member may take to list its migration addresses, and to answer at one.
const routeTimeout = 3 * time.Second

// memberRoute opens the connections of one live migration to a member of the cluster: over its
// migration networks, or over management if it has none or they fail. A node must be able to
// drain while its migration link is down.
type memberRoute struct {
	proxy *Proxy
	user  users.User
	name  string

	lookup    sync.Once
	addresses []string
	failed    atomic.Bool // the migration networks did not answer
}

func (r *memberRoute) dial(ctx context.Context, network, to string) (net.Conn, error) {
	p := r.proxy
	r.lookup.Do(func() {
		ctx, cancel := context.WithTimeout(ctx, routeTimeout)
		defer cancel()
		var err error
		r.addresses, err = client.Get[[]string](ctx, p.API(r.user, r.name).Client, ArrivalsPath)
		// A node of release 0.1 refuses this request, and accepts migrations
		// only on its management network.
		if _, refused := errors.AsType[*v1.Error](err); err != nil && !refused {
			p.cfg.Warnf("node %s has not listed its migration networks, so a live migration tries the management network: %v", r.name, err)
		}
	})
	if len(r.addresses) > 0 && !r.failed.Load() {
		short, cancel := context.WithTimeout(ctx, routeTimeout)
		defer cancel()
		conn, err := p.dialAny(short, p.cfg.DialMigration, network, r.name, r.addresses)
		if err == nil || ctx.Err() != nil {
			return conn, err
		}
		if !r.failed.Swap(true) {
			p.cfg.Warnf("node %s does not answer on its migration network, so a live migration uses the management network: %v", r.name, err)
		}
	}
	conn, err := p.dialBy(ctx, p.cfg.DialMember, network, to)
	if err != nil {
		r.failed.Store(false) // the next attempt tries both again
	}
	return conn, err
}
