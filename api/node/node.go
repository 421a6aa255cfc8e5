package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/cluster/migrate"
	"ringo/hv"
	"ringo/node/admission"
	"ringo/storage/block"
)

// Node is one machine and its VMs. Any goroutine may use it.
type Node struct {
	host    Host
	log     Log
	memory  *admission.Controller
	drives  drives
	units   sanUnits
	defs    definitions
	target  migrate.Target // of VMs that come from other nodes
	started time.Time
	changed signal

	// life ends when the node begins to turn off: it stops Autostart.
	life context.Context
	end  context.CancelFunc

	mu       sync.Mutex
	settings bundle.Node
	vms      []*VM // in the order of ringo.yaml
	guests   []*VM // that are somebody else's; see Admit
	closers  []func()
	cluster  Cluster // nil unless the node is a member of one
	order    []*VM   // those that start by themselves, in their order
	networks []*Network
	doors    []*door
	bundle   *bundle.Bundle // nil before Load
	closing  bool

	sending   sync.Once // starts who sends the log to a server
	following sync.Once // asks other nodes for VMs
	kept      snapshots
	updating  sync.Mutex // the disk that the node starts from
}

// New makes a node without VMs.
func New(h Host) (*Node, error) {
	if err := h.check(); err != nil {
		return nil, err
	}
	n := &Node{host: h, started: time.Now(), settings: bundle.Node{Name: "ringo"}}
	n.memory = admission.New(h.Memory, n.held, h.Runtime)
	n.drives = drives{frames: diskFrames{h.HV.Frames, n.memory}, memory: n.memory, host: h.Disks, users: map[string]string{}, kept: map[*bundle.Disk]block.Disk{}}
	n.log.least = LevelInfo
	n.host.HV.Log = n.log.Infof
	n.target.Host = &arrivals{node: n, made: map[string]*arriving{}}
	n.life, n.end = context.WithCancel(context.Background())
	return n, nil
}

// Load takes over the settings and VM definitions of a bundle; it is called
// once. What was changed on the node since an earlier start counts. A VM that this
// machine cannot run is left out, and the error, which
// joins one for each such VM, says why; the others are there.
func (n *Node) Load(b *bundle.Bundle) error {
	b, keptErr := n.restore(b)
	n.log.SetLevel(levelOf(b.Node.LogLevel))
	for _, p := range b.Notes {
		n.log.Warnf("%v", p)
	}
	enumerated := n.recallNICs()
	networks, err := newNetworks(b.Networks, n.host.NICs, nil)
	n.replaceMissingNICs(networks, enumerated)
	pools, poolErr := newPools(&n.drives, b.Pools)
	n.drives.mu.Lock()
	n.drives.pools = pools
	n.drives.mu.Unlock()
	byIndex := map[int]*VM{}
	var vms, order []*VM
	errs := []error{keptErr, err, poolErr}
	for i := range b.VMs {
		v, err := newVM(n, b, &b.VMs[i], nil)
		if err != nil {
			errs = append(errs, err)
			continue
		}
		byIndex[i] = v
		vms = append(vms, v)
	}
	for _, i := range b.StartOrder() {
		if v := byIndex[i]; v != nil {
			order = append(order, v)
		}
	}
	for _, w := range networks {
		errs = append(errs, n.settle(w, b.Node.Name))
	}
	n.mu.Lock()
	n.settings, n.vms, n.order, n.networks, n.bundle = b.Node, vms, order, networks, b
	n.mu.Unlock()
	n.defs.change.Lock()
	n.trackDevices()
	n.defs.change.Unlock()
	for _, w := range networks {
		n.greet(w)
	}
	n.pickUp()
	if n.host.SteerClock != nil {
		go n.keepTime()
	}
	n.startSyslog()
	go n.watchProblems()
	n.changed.notify()
	return errors.Join(errs...)
}

// Settings are the node's settings from the bundle.
func (n *Node) Settings() bundle.Node {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.settings
}

// Bundle is what Load took over; nil before.
func (n *Node) Bundle() *bundle.Bundle {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.bundle
}

// Log is the node's log.
func (n *Node) Log() *Log { return &n.log }

// Uptime is how long ago the node was made.
func (n *Node) Uptime() time.Duration { return time.Since(n.started) }

// Memory is how the node's memory is used.
func (n *Node) Memory() admission.Usage { return n.memory.Usage() }

// Admission is where the node's other parts open their accounts of host memory.
func (n *Node) Admission() *admission.Controller { return n.memory }

// TSCHz is the frequency of the ticks in hv.Stats.
func (n *Node) TSCHz() uint64 { return n.host.HV.TSCHz }

// Watch fires when a VM has changed its state.
func (n *Node) Watch() *Watch { return n.changed.watch() }

// VMs are the node's VMs in the order of ringo.yaml, and then those of its cluster that
// it has now.
func (n *Node) VMs() []*VM {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Concat(n.vms, n.guests)
}

// own are the VMs of ringo.yaml.
func (n *Node) own() []*VM {
	n.mu.Lock()
	defer n.mu.Unlock()
	return slices.Clone(n.vms)
}

// First is the VM that starts by itself before all others, or nil.
func (n *Node) First() *VM {
	n.mu.Lock()
	defer n.mu.Unlock()
	if len(n.order) == 0 {
		return nil
	}
	return n.order[0]
}

// VM finds a VM by its name.
func (n *Node) VM(name string) (*VM, error) {
	vms := n.VMs()
	names := make([]string, len(vms))
	for i, v := range vms {
		if v.Name() == name {
			return v, nil
		}
		names[i] = v.Name()
	}
	if len(names) == 0 {
		return nil, fmt.Errorf("%w: %q; this node has none", ErrNoVM, name)
	}
	return nil, fmt.Errorf("%w: %q; there are: %s", ErrNoVM, name, strings.Join(names, ", "))
}

// Autostart starts the VMs that start by themselves, one after the other, and
// returns when it is through. One that cannot start is logged and left.
func (n *Node) Autostart() {
	defer n.log.Recover("the start of the VMs")
	n.mu.Lock()
	order := n.order
	n.mu.Unlock()
	if len(order) > 0 && n.knowsOnlyItsBundle() {
		n.log.Errorf("no VM starts by itself: neither the settings nor a pool can be read, so the node cannot tell which VMs of its bundle run elsewhere by now; start by hand those that do not")
		return
	}
	noSAN := false // so that others need not find out too
	for _, v := range order {
		if !n.sleep(v.def().StartDelay) {
			return
		}
		err := v.autostart(noSAN)
		noSAN = noSAN || errors.Is(err, ErrSAN)
		switch {
		case errors.Is(err, ErrClosing):
			return
		case err != nil:
			v.logf(LevelError, "%v", err)
		}
	}
}

// sleep waits; false if the node begins to turn off meanwhile.
func (n *Node) sleep(d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return n.life.Err() == nil
	case <-n.life.Done():
		return false
	}
}

// open is nil unless the node is about to turn off.
func (n *Node) open() error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.closing {
		return ErrClosing
	}
	return nil
}

// setClosing says whether VMs may be started.
func (n *Node) setClosing(on bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closing = on
}

// on says whether a VM in that state holds memory and may be at work.
func on(s hv.State) bool { return s == hv.StateRunning || s == hv.StatePaused }
