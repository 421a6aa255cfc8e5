package rollback

import (
	"cmp"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/node/errdefs"
	"ringo/node/log"
	"ringo/node/network"
	"ringo/node/store"
)

// Times has the durations of a trial.
type Times struct {
	Delay  time.Duration // between the change and its effect
	Settle time.Duration // from then until the cluster has noticed that a link is gone
	Limit  time.Duration // from then to the rollback
}

// defaultTimes allow for spanning tree, DHCP, and a login at a new address.
var defaultTimes = Times{Delay: 2 * time.Second, Settle: 5 * time.Second, Limit: 90 * time.Second}

// errOnTrial refuses a change of the networks while another one is on trial.
var errOnTrial = fmt.Errorf("the networks are %w by a change that is on trial; wait until that is kept or rolled back", errdefs.ErrInUse)

// Env is what a Guard needs of its node.
type Env struct {
	Life     context.Context // ends when the node begins to power off
	Log      *log.Log
	Networks *network.Manager
	Config   *store.Config
	Edit     func(store.Change) error // changes ringo.yaml
	// Contacts lists what the node has of its cluster now, such as "a link to node2". It is called with nothing locked.
	Contacts func() []string
}

// State is what has become of a change.
type State string

// The states.
const (
	Kept       State = "kept"
	OnTrial    State = "on-trial"
	RolledBack State = "rolled-back"
)

// Status describes the last change of the networks.
type Status struct {
	State    State
	Deadline time.Time // of its trial; zero if it had none
	// Unreached says that the change is in effect and waits for Reached.
	Unreached bool
	Missing   []string     // what the trial waits for, or has waited for in vain
	Addresses []netip.Addr // the static management addresses of the change
}

// Guard changes the networks of a node. Any goroutine may use it.
type Guard struct {
	env Env

	mu      sync.Mutex
	times   Times
	status  Status
	untried bool         // see WithoutTrial
	failed  *trial       // the last one, if it was rolled back
	running *store.Draft // has the networks in effect, if ringo.yaml could not be rolled back to them
}

// New makes a guard.
func New(env Env) *Guard {
	return &Guard{env: env, times: defaultTimes, status: Status{State: Kept}}
}

// SetTimes changes the times of later trials.
func (g *Guard) SetTimes(t Times) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.times = t
}

// Status describes the last change.
func (g *Guard) Status() Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.status
}

// Reached notes that the node's API can be used.
func (g *Guard) Reached() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.status.Unreached = false
}

// Check says why Apply must not be called with other networks.
func (g *Guard) Check(next []bundle.Network) error {
	if g.Status().State == OnTrial {
		return errOnTrial
	}
	return g.env.Networks.Check(next)
}

// WithoutTrial runs a change of ringo.yaml whose networks take effect at once, and are kept. Nobody else may change
// the networks meanwhile.
func (g *Guard) WithoutTrial(change func() error) error {
	set := func(on bool) {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.untried = on
	}
	set(true)
	defer set(false)
	return change()
}

// Apply puts the networks of a changed ringo.yaml into effect. The configuration is locked.
func (g *Guard) Apply(last, next *store.Draft) {
	m, list := g.env.Networks, next.Bundle.Networks
	management, heartbeat := m.Endangered(list, bundle.RoleManagement), m.Endangered(list, bundle.RoleHeartbeat)
	g.mu.Lock()
	last, g.running = cmp.Or(g.running, last), nil
	untried := g.untried
	g.mu.Unlock()
	t := &trial{guard: g, last: last, next: next, management: len(management) > 0, heartbeat: len(heartbeat) > 0}
	if untried || !t.management && !t.heartbeat {
		g.apply(list)
		g.dropRecord()
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.failed == nil || !g.failed.restoring {
			g.status = Status{State: Kept}
		}
		return
	}
	// Until the trial begins, the new networks are there for the VMs that come with them.
	_ = m.Apply(slices.Concat(last.Bundle.Networks, t.added(func(string) bool { return true })))
	t.save()
	g.begin(t)
}

// begin starts a trial.
func (g *Guard) begin(t *trial) {
	g.mu.Lock()
	defer g.mu.Unlock()
	t.Times = g.times
	if t.resumed {
		t.Delay = 0
	}
	g.status, g.failed = Status{State: OnTrial, Deadline: time.Now().Add(t.Delay + t.Limit), Unreached: t.resumed && t.management}, nil
	for _, d := range t.next.Bundle.Networks {
		for _, a := range d.Own.Addresses {
			if d.Has(bundle.RoleManagement) {
				g.status.Addresses = append(g.status.Addresses, a.Addr())
			}
		}
	}
	go t.run(g.status.Deadline)
}

func (g *Guard) apply(list []bundle.Network) {
	if err := g.env.Networks.Apply(list); err != nil {
		g.env.Log.Errorf("%v", err)
	}
}

// update changes the status, and gives the result.
func (g *Guard) update(change func(*Status)) Status {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.status)
	return g.status
}
