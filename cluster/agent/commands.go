package agent

import (
	"ringo/cluster/core"
	"ringo/cluster/core/state"
)

// vmQueue holds the host calls for one VM. They run in order, one at a time.
type vmQueue struct {
	pending []func()
	busy    bool
	halted  bool
}

// command passes a command on to the host.
func (a *Agent) command(c core.Command) {
	if c.Kind == core.Extend {
		for name, g := range a.vms {
			if !g.halted {
				a.c.Host.RunUntil(name, a.goTime(c.Until))
			}
		}
		return
	}
	g := a.vms[c.VM]
	if g == nil {
		g = &vmQueue{}
		a.vms[c.VM] = g
	}
	v := a.definition(c)
	switch c.Kind {
	case core.Fence:
		g.halted = false
		a.enqueue(c.VM, g, func() {
			err := a.c.Host.Fence(v)
			_ = a.post(func(now core.Time) { a.core.Fenced(now, c.VM, c.Epoch, err == nil) })
		})
	case core.Run:
		a.c.Host.RunUntil(c.VM, a.goTime(c.Until))
		a.enqueue(c.VM, g, func() { a.c.Host.Run(v) })
	case core.Halt:
		g.halted = true
		a.c.Host.RunUntil(c.VM, a.start) // a deadline in the past
		a.enqueue(c.VM, g, func() {
			a.c.Host.Halt(c.VM)
			_ = a.post(func(now core.Time) {
				if g.halted && len(g.pending) == 0 {
					delete(a.vms, c.VM)
				}
				a.core.Halted(now, c.VM)
			})
		})
	}
}

// definition returns a copy of a command's VM from the cluster state, with the command's epoch.
func (a *Agent) definition(c core.Command) *state.VM {
	v := state.VM{Name: c.VM, FixedKey: c.VM}
	if s := a.core.State(); s != nil && s.VMs[c.VM] != nil {
		v = *s.VMs[c.VM]
	}
	v.Epoch = c.Epoch
	return &v
}

// enqueue runs f after all earlier calls for the VM.
func (a *Agent) enqueue(name string, g *vmQueue, f func()) {
	g.pending = append(g.pending, f)
	if g.busy {
		return
	}
	g.busy = true
	a.runNext(g)
}

func (a *Agent) runNext(g *vmQueue) {
	f := g.pending[0]
	g.pending = g.pending[1:]
	a.work.Go(func() {
		f()
		_ = a.post(func(core.Time) {
			if g.busy = len(g.pending) > 0; g.busy {
				a.runNext(g)
			}
		})
	})
}
