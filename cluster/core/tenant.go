package core

import "time"

// tenant is the lease of this node's VMs, as the node sees it.
type tenant struct {
	until  Time // the VMs may run until then
	sent   Time // when the last request was
	heard  Mark // of the leader's last answer
	offers *Grant
}

// renewals is how often a lease is renewed in its length.
const renewals = 6

// fresh is how old the last answer may be that a node has heard when it asks for a
// lease, by the leader's clock. So a node that does not hear the leader gets none, and
// others may have its VMs; and a request that comes late does nothing.
func (o *Options) fresh() time.Duration { return o.Lease / 3 }

// follows says whether an answer to m can be from the one that n comes from.
func (o *Options) follows(m, n Mark) bool { return m.Term == n.Term && n.At-m.At <= o.fresh() }

// renew asks the leader for more time. A dismissed node is sent no more of the log and
// may not know the leader, so it asks all members until one confirms that it is gone.
func (c *Core) renew() {
	switch {
	case c.node == nil || c.now < c.sent+c.o.Lease/renewals-beat/2:
	case c.waiting != nil && c.now-c.began > c.o.Lease:
		// While its disk hangs or fails, a node cannot follow the log, and so cannot use a
		// lease. As long as it asked for one, the leader would leave its VMs to it.
	case c.state != nil && c.state.Members[c.o.Name] == nil && c.lead == nil:
		for _, name := range c.state.Names() {
			c.request(name)
		}
	case c.leader != 0:
		c.request(c.Leader())
	}
}

func (c *Core) request(to string) {
	c.sent = c.now
	c.send(&Message{To: to, Renew: &Renew{
		ID: c.id, Boot: c.o.Boot, Memory: c.o.Memory, CPUs: c.o.CPUs, Sent: c.now, Heard: c.heard,
	}})
}

// granted takes the leader's answer.
func (c *Core) granted(g *Grant) {
	if g.Boot != c.o.Boot || g.Sent > c.now {
		return
	}
	if g.Gone {
		if c.lead != nil {
			return // it leads until the others vote without it
		}
		c.resign("its place was given to another start of this node")
		return
	}
	again := !c.o.follows(c.heard, g.Mark)
	if g.Mark.Term > c.heard.Term || g.Mark.At > c.heard.At {
		c.heard = g.Mark
	}
	if g.Lease == 0 {
		if again {
			c.request(c.Leader()) // now that the leader has been heard
		}
		return
	}
	if c.offers == nil || g.Sent > c.offers.Sent {
		c.offers = g
	}
	c.useLease()
}

// useLease lets the VMs run on as soon as this node knows all that the leader knew when
// it granted the lease: a VM may have another owner now.
func (c *Core) useLease() {
	g := c.offers
	if g == nil || c.applied < g.Index {
		return
	}
	c.offers = nil
	until := g.Sent + g.Lease - c.o.Margin
	if until <= c.until || until <= c.now {
		return
	}
	c.until = until
	c.command(Command{Kind: Extend, Until: until})
	c.catchUp()
}

// Leased says whether VMs may run now.
func (c *Core) Leased() bool { return c.now < c.until }
