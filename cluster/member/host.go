package member

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/hv/cpuid"
	"ringo/internal/oplock"
	"ringo/node"
	"ringo/node/vm"
)

const (
	// runRetryInterval is the time between two attempts to add a VM that this node has failed to
	// add.
	runRetryInterval = 10 * time.Second
)

// host adapts the node to agent.Host and san.Guard.
type host struct {
	node    *node.Node
	release func(key string, epoch uint64, why error) // the guest has powered off, or cannot be started
	cluster agent.Source
	self    string
	cpu     func(nested bool) *cpuid.Baseline

	proposeNVRAM func(context.Context, *state.SetNVRAM) error
	takeOver     func(*state.VM) // ftvm.Manager.TakeOver

	mu          sync.Mutex       // protects the maps, and the fields of haVM that say so
	vms         map[string]*haVM // by key
	refused     map[string]*refusal
	nvramSerial uint64
}

var _ agent.Host = (*host)(nil)

// haVM is a VM that the cluster has assigned to this node.
type haVM struct {
	op       oplock.Mutex // serializes Fence, Run and Halt, including retries
	halted   bool         // op guards it
	ranEpoch uint64       // op guards it: the epoch of the last Run
	// unfencedSince is when Fence began to fail; zero if it has not. op guards it.
	unfencedSince time.Time
	evicted       error  // op guards it: why the next Run must turn the VM off
	releasedEpoch uint64 // op guards it: the epoch in which the VM was released to the cluster

	nvram atomic.Pointer[nvramStore] // nil unless the node has the VM

	// These change under both op and the host's mutex.
	vm    *vm.VM // nil until the node has it
	epoch uint64

	// The host's mutex guards the rest.
	until      time.Time
	definition string // the last one passed to the node
}

func newHost(n *node.Node, self string, off func(string, uint64, error), cpu func(nested bool) *cpuid.Baseline) *host {
	h := &host{node: n, self: self, release: off, cluster: agent.Fixed{}, cpu: cpu, vms: map[string]*haVM{}, refused: map[string]*refusal{}}
	n.SAN.SetGuard(h)
	return h
}

// lookup finds or adds a VM. The caller holds mu.
func (h *host) lookup(key string) *haVM {
	g := h.vms[key]
	if g == nil {
		g = &haVM{}
		h.vms[key] = g
	}
	return g
}

// find returns a VM that the cluster has assigned to this node, or nil.
func (h *host) find(key string) *haVM {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.vms[key]
}

// lockVM returns a VM with op locked, and gives it the epoch of v.
func (h *host) lockVM(v *state.VM) *haVM {
	h.mu.Lock()
	g := h.lookup(v.Key())
	h.mu.Unlock()
	g.op.Lock()
	h.mu.Lock()
	defer h.mu.Unlock()
	g.epoch = v.Epoch
	return g
}

// Run implements agent.Host.
func (h *host) Run(v *state.VM) {
	g := h.lockVM(v)
	defer g.op.Unlock()
	h.run(g, v)
}

// run starts or resumes a VM, unless it was halted or released in this epoch. The caller holds op.
func (h *host) run(g *haVM, v *state.VM) {
	if g.halted || g.releasedEpoch == v.Epoch {
		return
	}
	if g.vm == nil && v.Promoted == 0 && h.node.Networks.AwaitsTime() { // most guests read the time of day only when they boot
		go func() {
			if err := h.node.Networks.AwaitTime(); err != nil {
				h.node.Log.Warnf("VM %s starts although the node's clock may be wrong: %v", v.Name, err)
			}
			h.retryRun(g, v)
		}()
		return
	}
	g.ranEpoch = v.Epoch
	if g.evicted != nil {
		h.destroyAndRelease(v.Key(), g, g.evicted)
		return
	}
	if g.vm == nil {
		if v.Promoted != 0 {
			h.takeOver(v)
		}
		vm, err := h.node.HA.Add(v.Key(), v.Name, []byte(v.Definition), v.Previous, h.cpu(v.Nested), func(why error) { h.ended(v.Key(), g, why) },
			func(added *vm.VM) error { return h.attachNVRAM(g, v, added) })
		if err != nil {
			g.closeNVRAM()
			h.node.Log.VMErrorf(v.Identity.ID(), "VM %s: the cluster wants it to run here, and this node cannot have it: %v", v.Name, err)
			time.AfterFunc(runRetryInterval, func() { h.retryRun(g, v) })
			h.refuse(v.Key(), g, err)
			return
		}
		h.mu.Lock()
		g.vm = vm
		h.node.HA.Lease(vm, g.until)
		h.mu.Unlock()
	}
	h.node.HA.Run(g.vm)
}

// retryRun repeats run, unless the epoch has changed.
func (h *host) retryRun(g *haVM, v *state.VM) {
	g.op.Lock()
	defer g.op.Unlock()
	if g.epoch == v.Epoch {
		h.run(g, v)
	}
}

// ended is called when a guest has powered off, or with the reason why it cannot be started.
func (h *host) ended(key string, g *haVM, why error) {
	if why != nil {
		h.refuse(key, g, why)
		return
	}
	h.flushNVRAM(g)
	h.releaseIfStopped(key, g, nil)
}

// releaseIfStopped releases a VM to the cluster: for failover if why is set, otherwise as powered
// off. The cluster then waits for no lease, so the VM must not run here again in this epoch. A VM
// that was started meanwhile stays.
func (h *host) releaseIfStopped(key string, g *haVM, why error) {
	g.op.Lock()
	defer g.op.Unlock()
	if g.halted || g.releasedEpoch == g.epoch || g.vm != nil && !h.node.HA.GiveUp(g.vm) {
		return
	}
	h.releaseLocked(key, g, why)
}

// releaseLocked returns a VM that the node no longer has to the cluster. The caller holds op.
func (h *host) releaseLocked(key string, g *haVM, why error) {
	h.forget(g)
	g.releasedEpoch = g.epoch
	h.release(key, g.epoch, why)
}

// forget notes that the node no longer has a VM. The caller holds op.
func (h *host) forget(g *haVM) {
	g.closeNVRAM()
	h.mu.Lock()
	defer h.mu.Unlock()
	g.vm, g.definition, g.evicted = nil, "", nil
}

// evict turns off a VM that cannot use its storage here, so that it fails over. A VM between two
// epochs is turned off by Run, since the cluster would ignore the release now.
func (h *host) evict(key string, why error) {
	g := h.find(key)
	if g == nil {
		return
	}
	g.op.Lock()
	defer g.op.Unlock()
	switch {
	case g.halted || g.vm == nil:
	case g.ranEpoch != g.epoch:
		g.evicted = why
	default:
		h.destroyAndRelease(key, g, why)
	}
}

// destroyAndRelease destroys a VM and releases it to the cluster. The caller holds op.
func (h *host) destroyAndRelease(key string, g *haVM, why error) {
	h.node.Log.Errorf("VM %s: is turned off here, to start on another node: %v", g.vm.Name(), why)
	h.node.HA.Destroy(g.vm)
	h.releaseLocked(key, g, why)
}

// Halt implements agent.Host.
func (h *host) Halt(key string) {
	g := h.find(key)
	if g == nil {
		return
	}
	g.op.Lock()
	defer g.op.Unlock()
	g.halted = true
	if g.vm != nil {
		if g.vm.Definition().HasChipset() && h.turnedOff(key, g) {
			h.flushNVRAM(g)
		}
		h.node.HA.Destroy(g.vm)
		g.closeNVRAM()
	}
	h.node.HA.CancelIncoming(key, g.epoch) // a migration that was committed, and halted before the VM ran
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.vms, key)
}

// redefine gives a VM on this node the cluster's current name and definition.
func (h *host) redefine(v *state.VM) {
	h.mu.Lock()
	var vm *vm.VM
	if g := h.vms[v.Key()]; g != nil && g.definition != v.Definition {
		vm = g.vm
		if vm != nil {
			g.definition = v.Definition
		}
	}
	h.mu.Unlock()
	if vm == nil {
		return
	}
	if err := h.node.HA.Redefine(vm, v.Name, []byte(v.Definition)); err != nil {
		h.node.Log.Errorf("VM %s: this node cannot have it as it was changed: %v", v.Name, err)
	}
}

// record returns a copy of the cluster's record of a VM, or nil.
func (h *host) record(key string) *state.VM {
	v, _ := agent.Read(h.cluster, func(v agent.View) *state.VM { return clone(v.VMs[key]) })
	return v
}

// nameOf returns the name of the VM with a key, for a message. It returns the key of a VM that is gone.
func (h *host) nameOf(key string) string {
	if v := h.record(key); v != nil {
		return v.Name
	}
	return key
}

// RunUntil implements agent.Host.
func (h *host) RunUntil(key string, t time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	g := h.lookup(key)
	g.until = t
	if g.vm != nil {
		h.node.HA.Lease(g.vm, t)
	}
}

// close halts all HA VMs on this node.
func (h *host) close() {
	h.mu.Lock()
	var keys []string
	for key := range h.vms {
		keys = append(keys, key)
	}
	h.mu.Unlock()
	for _, key := range keys {
		h.Halt(key)
	}
	h.node.SAN.SetGuard(nil)
}
