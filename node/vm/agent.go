package vm

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/hv"
	"ringo/internal/wait"
	"ringo/node/guestagent"
	"ringo/node/log"
)

const (
	// agentTick is the retry interval for a thaw and for setting the guest's clock.
	agentTick = time.Second
	// addressInterval is the interval at which the guest's addresses are polled.
	addressInterval = 10 * time.Second
	// guestInterval is how often the agent is asked for the guest's system and file systems.
	guestInterval = time.Minute
)

// Agent is a VM's guest agent.
type Agent struct {
	vm  *VM
	run atomic.Pointer[agentRun] // the last run with an agent, or nil
}

// agentRun is the guest agent during one run of a VM.
type agentRun struct {
	vm        *VM
	client    *guestagent.Client
	run       uint64
	clockDue  atomic.Bool
	obeyed    atomic.Bool // it has accepted the last request to shut down
	answered  atomic.Bool // the last poll
	addresses atomic.Pointer[[]netip.Addr]
	guest     atomic.Pointer[v1.Guest]
}

// start begins a run of the agent after each start, live migration and revert. The caller holds op.
func (g *Agent) start() {
	v := g.vm
	if !v.Definition().Agent {
		return
	}
	a := &agentRun{vm: v, client: guestagent.New(v.machine().Agent()), run: v.state().starts}
	g.run.Store(a)
	go func() { _ = v.guard(a.watch) }() // it logs a panic
}

// current reports whether the run is still in progress. It is false for nil.
func (a *agentRun) current() bool {
	return a != nil && a.vm.state().starts == a.run && IsOn(a.vm.machine().State())
}

// reachable reports whether the agent can answer now.
func (a *agentRun) reachable() bool {
	return a.current() && a.vm.machine().State() == hv.StateRunning && a.client.Listens()
}

// watch performs the pending thaws, clock updates and address polls until the run ends. It holds no
// lock of the VM.
func (a *agentRun) watch() error {
	var asked, described time.Time
	for ctx := context.Background(); a.current(); {
		switch {
		case !a.client.Listens():
			asked, described = time.Time{}, time.Time{}
			a.guest.Store(nil)
			a.answered.Store(false)
			a.setAddresses(nil)
		case a.reachable(): // a guest may block single commands, which must not starve the others
			if err := a.client.Thaw(ctx); !errors.Is(err, guestagent.ErrSilent) && a.clockDue.Load() && a.reachable() {
				a.setClock(ctx)
			}
			if time.Since(asked) >= addressInterval && a.reachable() {
				found, err := a.client.Addresses(ctx)
				a.answered.Store(err == nil || errors.Is(err, guestagent.ErrRefused))
				asked = time.Now()
				if !errors.Is(err, guestagent.ErrRefused) { // as it does while it is frozen
					a.setAddresses(found)
				}
			}
			switch age := time.Since(described); {
			case age >= guestInterval && a.answered.Load() && a.reachable():
				a.describe(ctx)
				described = time.Now()
			case age >= 3*guestInterval: // an agent that is busy for a moment does not clear an alert
				a.guest.Store(nil)
			}
		}
		// A node that is powering off still has to thaw.
		if !wait.Sleep(a.vm.manager.env.Life, agentTick) {
			if !a.client.NeedsThaw() {
				break
			}
			time.Sleep(agentTick)
		}
	}
	return nil
}

func (a *agentRun) setClock(ctx context.Context) {
	err := a.client.SetClock(ctx)
	frozen := errors.Is(err, guestagent.ErrRefused) && a.client.NeedsThaw()
	if frozen || errors.Is(err, guestagent.ErrSilent) || errors.Is(err, guestagent.ErrAbsent) {
		return
	}
	a.clockDue.Store(false)
	if err != nil {
		a.vm.log.Logf(log.LevelWarn, "VM %s: its clock may be wrong: %v", a.vm.Name(), err)
	}
}

// describe polls the guest's system information and file systems. Whatever the agent does not report is left out.
func (a *agentRun) describe(ctx context.Context) {
	var g v1.Guest
	var err error
	g.OS, g.Kernel, _ = a.client.System(ctx)
	g.FileSystems, err = a.client.FileSystems(ctx)
	if frozen := err != nil && a.client.MayBeFrozen(); !frozen {
		a.guest.Store(&g)
	}
}

// Guest returns the guest's system as last reported by its agent, or nil. It must not be modified.
func (g *Agent) Guest() *v1.Guest {
	if a := g.run.Load(); a.current() {
		return a.guest.Load()
	}
	return nil
}

// Client returns the client of the agent, or why that cannot answer now.
func (g *Agent) Client() (*guestagent.Client, error) {
	switch a, name := g.run.Load(), g.vm.Name(); {
	case !g.vm.Definition().Agent:
		return nil, errcode.Conflict.Suggest("the VM "+name+" has no guest agent", remedy.EnableAgent.For(name))
	case !a.current() || g.vm.machine().State() != hv.StateRunning:
		return nil, errcode.Conflict.New("the VM "+name+" is not running", "")
	case !a.client.Listens():
		return nil, errcode.Conflict.Wrap(guestagent.ErrAbsent, "install and start qemu-guest-agent in the guest")
	default:
		return a.client, nil
	}
}

func (a *agentRun) setAddresses(now []netip.Addr) {
	if was := a.addresses.Swap(&now); was == nil && now != nil || was != nil && !slices.Equal(*was, now) {
		a.vm.notify()
	}
}

// Addresses returns the guest's IP addresses as last reported by its agent. The result must not be
// modified.
func (g *Agent) Addresses() []netip.Addr {
	if a := g.run.Load(); a.current() && a.addresses.Load() != nil {
		return *a.addresses.Load()
	}
	return nil
}

// HasAnswered reports whether the agent of a running VM has answered its last poll. It does not wait.
func (g *Agent) HasAnswered() bool {
	a := g.run.Load()
	return a.reachable() && a.answered.Load()
}

// Answers reports whether the agent of a running VM answers now.
func (g *Agent) Answers(ctx context.Context) bool {
	a := g.run.Load()
	return a.reachable() && a.client.Ping(ctx) == nil
}

// SetClock has the agent set the guest's clock as soon as it can, and reports whether the VM has one.
func (g *Agent) SetClock() bool {
	a := g.run.Load()
	ok := a.current()
	if ok {
		a.clockDue.Store(true)
	}
	return ok
}

// FreezeFileSystems makes the agent of a running VM flush and freeze the guest's file systems until
// thaw is called. A failure is only logged: a copy of the disks is then crash-consistent. watch
// thaws file systems that may have stayed frozen, also on another node or after a revert.
func (o *Outgoing) FreezeFileSystems(ctx context.Context) (thaw func(), frozen bool) {
	v := o.vm
	a := v.agent.run.Load()
	if !a.current() || v.machine().State() != hv.StateRunning {
		return func() {}, false
	}
	if err := a.client.Freeze(ctx); err != nil {
		v.log.Logf(log.LevelWarn, "VM %s: its file systems are not frozen: %v", v.Name(), err)
		return func() {}, false
	}
	v.log.Logf(log.LevelInfo, "VM %s: its file systems are frozen", v.Name())
	return func() {
		a.client.Release()
		if !a.reachable() {
			return
		}
		if err := a.client.Thaw(context.Background()); err != nil {
			v.log.Logf(log.LevelWarn, "VM %s: its file systems are not thawed yet: %v", v.Name(), err)
		}
	}, true
}

// shutDown asks the agent in the background, and presses the power button if that fails. It returns
// false if there is no agent, or if the agent has already accepted such a request. The caller holds
// op.
func (g *Agent) shutDown(repeated bool) bool {
	v := g.vm
	a := g.run.Load()
	if !a.reachable() || repeated && a.obeyed.Load() {
		return false
	}
	go func() {
		err := a.client.Shutdown(context.Background())
		a.obeyed.Store(err == nil)
		if err == nil {
			return
		}
		_ = v.operate(func() error {
			if !a.current() || v.state().phase != shuttingDown {
				return nil
			}
			v.log.Logf(log.LevelInfo, "VM %s: its power button is pressed: %v", v.Name(), err)
			return v.machine().PowerButton()
		})
	}()
	return true
}
