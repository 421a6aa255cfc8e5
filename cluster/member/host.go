package member

import (
	"sync"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/hv/cpuid"
	"ringo/internal/oplock"
	"ringo/node"
	"ringo/node/vm"
)

const (
	// againTime is between two attempts to have a VM that this node cannot have.
	againTime = 10 * time.Second
)

// host is the node as the cluster uses it.
type host struct {
	node *node.Node
	off  func(vm string, epoch uint64, why error) // it has turned itself off, or cannot be started
	view func(func(*state.State))                 // is not called if the node knows no state
	self string
	cpu  func() *cpuid.Baseline

	mu      sync.Mutex
	vms     map[string]*guest
	refused map[string]*refusal
}

var _ agent.Host = (*host)(nil)

// guest is a VM that the cluster has given to this node.
type guest struct {
	op     oplock.Mutex // one of Fence, Run and Halt at a time, also those that are tried again
	halted bool         // op guards it
	ran    uint64       // likewise: the epoch of the last Run
	// unfenced is when Fence began to fail; zero if it has not. op guards it.
	unfenced time.Time
	evicted  error  // op guards it: why the next Run must turn the VM off
	given    uint64 // op guards it: the epoch in which the cluster was told that it can give the VM away

	// These change under both op and the host's mutex.
	vm    *vm.VM // nil until the node has it
	epoch uint64

	// The host's mutex guards the rest.
	until time.Time
	text  string // the definition that it was given last
}

func newHost(n *node.Node, self string, off func(string, uint64, error), view func(func(*state.State)), cpu func() *cpuid.Baseline) *host {
	h := &host{node: n, self: self, off: off, view: view, cpu: cpu, vms: map[string]*guest{}, refused: map[string]*refusal{}}
	n.SAN.SetGuard(h)
	return h
}

// guest finds a VM, or notes a new one.
func (h *host) guest(name string) *guest {
	g := h.vms[name]
	if g == nil {
		g = &guest{}
		h.vms[name] = g
	}
	return g
}

// enter begins an operation in the epoch of a definition.
func (h *host) enter(v *state.VM) *guest {
	h.mu.Lock()
	g := h.guest(v.Name)
	h.mu.Unlock()
	g.op.Lock()
	h.mu.Lock()
	defer h.mu.Unlock()
	g.epoch = v.Epoch
	return g
}

// Run implements agent.Host.
func (h *host) Run(v *state.VM) {
	g := h.enter(v)
	defer g.op.Unlock()
	h.run(g, v)
}

// run lets a VM run here, unless the cluster was told that it does not. The caller holds op.
func (h *host) run(g *guest, v *state.VM) {
	if g.halted || g.given == v.Epoch {
		return
	}
	g.ran = v.Epoch
	if g.evicted != nil {
		h.turnOff(v.Name, g, g.evicted)
		return
	}
	if g.vm == nil {
		vm, err := h.node.HA.Add(v.Name, []byte(v.Definition), v.Previous, h.cpu(), func(why error) { h.ended(v.Name, g, why) })
		if err != nil {
			h.node.Log.Errorf("VM %s: the cluster wants it to run here, and this node cannot have it: %v", v.Name, err)
			time.AfterFunc(againTime, func() { h.again(g, v) })
			h.refuse(v.Name, g, err)
			return
		}
		h.mu.Lock()
		g.vm = vm
		h.node.HA.Lease(vm, g.until)
		h.mu.Unlock()
	}
	h.node.HA.Run(g.vm)
}

// again is Run unless something else was decided since.
func (h *host) again(g *guest, v *state.VM) {
	g.op.Lock()
	defer g.op.Unlock()
	if g.epoch == v.Epoch {
		h.run(g, v)
	}
}

// ended is told that a VM has turned itself off, or why it cannot be started.
func (h *host) ended(name string, g *guest, why error) {
	if why != nil {
		h.refuse(name, g, why)
		return
	}
	h.giveUp(name, g, nil)
}

// giveUp tells the cluster that it can give a VM away, or that it is off if there is no reason.
// The cluster waits for no lease then, so the VM must not run here again in this epoch. One that
// was started meanwhile stays.
func (h *host) giveUp(name string, g *guest, why error) {
	g.op.Lock()
	defer g.op.Unlock()
	if g.halted || g.given == g.epoch || g.vm != nil && !h.node.HA.GiveUp(g.vm) {
		return
	}
	h.giveBack(name, g, why)
}

// giveBack returns a VM that the node no longer has to the cluster. The caller holds op.
func (h *host) giveBack(name string, g *guest, why error) {
	h.forget(g)
	g.given = g.epoch
	h.off(name, g.epoch, why)
}

// forget notes that the node no longer has a VM. The caller holds op.
func (h *host) forget(g *guest) {
	h.mu.Lock()
	defer h.mu.Unlock()
	g.vm, g.text, g.evicted = nil, "", nil
}

// evict turns off a VM that cannot use its storage here, so that another node starts it.
// One that is between two epochs is turned off by Run, since the cluster would ignore it now.
func (h *host) evict(name string, why error) {
	h.mu.Lock()
	g := h.vms[name]
	h.mu.Unlock()
	if g == nil {
		return
	}
	g.op.Lock()
	defer g.op.Unlock()
	switch {
	case g.halted || g.vm == nil:
	case g.ran != g.epoch:
		g.evicted = why
	default:
		h.turnOff(name, g, why)
	}
}

// turnOff ends a VM and gives it back to the cluster. The caller holds op.
func (h *host) turnOff(name string, g *guest, why error) {
	h.node.Log.Errorf("VM %s: is turned off here, to start on another node: %v", name, why)
	h.node.HA.Destroy(g.vm)
	h.giveBack(name, g, why)
}

// Halt implements agent.Host.
func (h *host) Halt(name string) {
	h.mu.Lock()
	g := h.vms[name]
	h.mu.Unlock()
	if g == nil {
		return
	}
	g.op.Lock()
	defer g.op.Unlock()
	g.halted = true
	if g.vm != nil {
		h.node.HA.Destroy(g.vm)
	}
	h.node.HA.CancelIncoming(name, g.epoch) // one that was committed, and halted before it ran
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.vms, name)
}

// amend gives a VM that is here the definition that the cluster has now.
func (h *host) amend(name, definition string) {
	h.mu.Lock()
	var vm *vm.VM
	if g := h.vms[name]; g != nil && g.text != definition {
		vm = g.vm
		if vm != nil {
			g.text = definition
		}
	}
	h.mu.Unlock()
	if vm == nil {
		return
	}
	if err := h.node.HA.Redefine(vm, []byte(definition)); err != nil {
		h.node.Log.Errorf("VM %s: this node cannot have it as it was changed: %v", name, err)
	}
}

// RunUntil implements agent.Host.
func (h *host) RunUntil(name string, t time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	g := h.guest(name)
	g.until = t
	if g.vm != nil {
		h.node.HA.Lease(g.vm, t)
	}
}

// close ends what the cluster has here.
func (h *host) close() {
	h.mu.Lock()
	var names []string
	for name := range h.vms {
		names = append(names, name)
	}
	h.mu.Unlock()
	for _, name := range names {
		h.Halt(name)
	}
	h.node.SAN.SetGuard(nil)
}
