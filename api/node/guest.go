package node

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/hv"
	"ringo/hv/cpuid"
)

// ErrForeign says that a VM is not this node's own: a cluster decides about it.
var ErrForeign = errors.New("it belongs to the cluster")

// Cluster is what a node asks the cluster of which it is a member.
type Cluster interface {
	// Has reports whether the cluster has a VM of that name.
	Has(vm string) bool
	// Decided waits until a VM has left an epoch, and reports whether it passed from there
	// directly to this node, to run.
	Decided(vm string, epoch uint64) bool
}

// SetCluster makes the node a member of a cluster; nil ends that.
func (n *Node) SetCluster(c Cluster) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.cluster = c
}

func (n *Node) inCluster() Cluster {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.cluster
}

// shadowed refuses to start a VM of ringo.yaml whose name the cluster has: it may be the
// same VM, back from the bundle after the node has lost its settings.
func (v *VM) shadowed() error {
	if c := v.node.inCluster(); v.guest == nil && c != nil && c.Has(v.Name()) {
		return fmt.Errorf("VM %s: cannot start: %w: the cluster has a protected VM of this name, which would run twice; delete or rename this node's own", v.Name(), ErrExists)
	}
	return nil
}

// knowsOnlyItsBundle reports whether the node has lost both records of VMs that it gave away: its
// settings, and its membership of a cluster, which may lie in any pool.
func (n *Node) knowsOnlyItsBundle() bool {
	n.defs.change.Lock()
	k := n.defs.keeper
	n.defs.change.Unlock()
	k.mu.Lock()
	unreadable := k.why != nil
	k.mu.Unlock()
	return unreadable && slices.ContainsFunc(n.Pools(), (*Pool).unreadable)
}

// guest is what a VM has that ringo.yaml does not know: somebody else decides whether it
// runs here, and keeps its definition.
type guest struct {
	cpu *cpuid.Baseline // what it sees of the processor; nil: the host's
	// from is the epoch in which the source of a live migration had the VM; 0 if the VM did
	// not come by one.
	from uint64

	// The VM's mu guards the rest.
	off  func(error) // nil until Admit
	told uint64      // of how many starts it was told that they are over
	idle bool        // off was called, and the VM was not started since
}

// Admit makes a VM that is somebody else's. It is off. off is called, on another goroutine,
// when it has turned itself off and stays so, or with the reason when it cannot be started; see
// GiveUp. Unless the definition has a baseline, the guest sees cpu, or the host's processor if
// that is nil; one that has come keeps what it has seen.
//
// previous is the VM's epoch before this node was given it. A live migration from that epoch
// that is complete is adopted. Any other is cancelled: it is partial, or the VM has run since.
func (n *Node) Admit(name string, definition []byte, previous uint64, cpu *cpuid.Baseline, off func(error)) (*VM, error) {
	if v, err := n.VM(name); err == nil && v.adoptArrival(previous, off) {
		return v, nil
	}
	n.CancelArrival(name, math.MaxUint64)
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	if _, err := n.VM(name); err == nil {
		return nil, fmt.Errorf("VM %s: %w: this node has one of its own", name, ErrExists)
	}
	return n.admit(name, definition, &guest{cpu: cpu, off: off})
}

// adoptArrival hands a VM that has arrived in full from an epoch to the cluster.
func (v *VM) adoptArrival(from uint64, off func(error)) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.guest == nil || v.guest.off != nil || v.deleted || v.arrived == nil || v.guest.from != from {
		return false
	}
	v.guest.off = off
	return true
}

// abandon marks an incoming VM as deleted, unless Admit has adopted it.
func (v *VM) abandon() bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.deleted = v.deleted || v.guest.off == nil
	return v.guest.off == nil
}

// CancelArrival ends a live migration to this node that began before an epoch, unless Admit
// has adopted the VM.
func (n *Node) CancelArrival(name string, before uint64) {
	if v, err := n.VM(name); err == nil && v.guest != nil && v.guest.from < before && v.abandon() {
		n.Dismiss(v)
	}
}

// admit makes the VM. The caller holds change.
func (n *Node) admit(name string, definition []byte, g *guest) (*VM, error) {
	b, d, err := n.defs.imagine(name, definition)
	if err != nil {
		return nil, err
	}
	v, err := newVM(n, b, d, g)
	if err != nil {
		return nil, err
	}
	v.body.Load().text = definition
	n.mu.Lock()
	n.guests = append(n.guests, v)
	n.mu.Unlock()
	n.changed.notify()
	return v, nil
}

// Amend gives such a VM another definition, which counts when it is turned on the next time.
func (n *Node) Amend(v *VM, definition []byte) error {
	n.defs.change.Lock()
	defer n.defs.change.Unlock()
	if bytes.Equal(v.latest().text, definition) {
		return nil
	}
	b, d, err := n.defs.imagine(v.Name(), definition)
	if err != nil {
		return err
	}
	next, err := v.build(b, d)
	if err != nil {
		return err
	}
	next.text = definition
	v.redefine(next)
	return nil
}

// latest is the body that the VM was given last.
func (v *VM) latest() *body {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.next != nil {
		return v.next
	}
	return v.body.Load()
}

// Foreign tells whether Admit has made the VM.
func (v *VM) Foreign() bool { return v.guest != nil }

// Dismiss ends such a VM at once. When it returns, nothing of the VM is at work any more.
func (n *Node) Dismiss(v *VM) {
	v.setDeleted(true)
	n.units.sever(v) // a qcow2 image would wait minutes to write its tables
	v.delete()
	for v.heldMemory() > 0 { // what did not stop in time may still write to a disk
		n.units.sever(v)
		time.Sleep(50 * time.Millisecond)
	}
	n.mu.Lock()
	n.guests = slices.DeleteFunc(slices.Clone(n.guests), func(o *VM) bool { return o == v })
	n.mu.Unlock()
	n.changed.notify()
}

// GiveUp is Dismiss for a VM of which off was told. If it was started since, it stays, and the
// answer is false: whoever tells others that they may have the VM must know that it never runs
// here again.
func (n *Node) GiveUp(v *VM) bool {
	v.op.Lock()
	v.mu.Lock()
	idle := v.guest.idle && !on(v.machine().State())
	v.deleted = v.deleted || idle
	v.mu.Unlock()
	v.op.Unlock()
	if idle {
		n.Dismiss(v)
	}
	return idle
}

// Lease moves the time at which the VM must stand still, whatever hangs then. If it stands
// still since the last one was over, it goes on.
func (v *VM) Lease(t time.Time) {
	v.term.Lock()
	v.lease = t
	v.machine().Lease(t)
	v.term.Unlock()
	if time.Now().Before(t) && v.overdue() {
		go v.Begin()
	}
}

// overdue tells whether the VM stands still because its time was over.
func (v *VM) overdue() bool {
	return v.machine().State() == hv.StatePaused && v.machine().Reason().Cause == hv.CauseDeadline
}

// Begin lets the VM run, as far as its lease goes. What fails is tried again until it
// works or the VM is turned off.
func (v *VM) Begin() {
	_ = v.operate(func() error {
		v.mu.Lock()
		waits, deleted := v.restart != nil, v.deleted
		v.mu.Unlock()
		switch s := v.machine().State(); {
		case deleted: // its journey here was cut short at this moment
			v.tellStuck(fmt.Errorf("%w: %q", ErrNoVM, v.Name()))
		case v.overdue():
			err := v.machine().Resume()
			if err != nil && !errors.Is(err, hv.ErrMoving) {
				v.logf(LevelError, "%v", err)
			}
		case waits, on(s), s == hv.StateCrashed:
		default:
			if err := v.start(); err != nil {
				v.logf(LevelError, "%v", err)
				v.startAgain("the cluster wants it to run here")
				v.tellStuck(err)
			}
		}
		return nil
	})
}

// tellOff says that the VM is off and does not start by itself. The caller holds op.
func (v *VM) tellOff() {
	g := v.guest
	if g == nil || v.node.open() != nil {
		return
	}
	if s := v.machine().State(); on(s) || s == hv.StateCrashed {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if g.off == nil || v.deleted || v.restart != nil || !v.over || v.starts == g.told {
		return
	}
	g.told, g.idle = v.starts, true
	go g.off(nil)
}

// tellStuck says that the VM cannot be started. It is tried again until somebody decides
// something else. The caller holds op.
func (v *VM) tellStuck(why error) {
	g := v.guest
	if g == nil || v.node.open() != nil {
		return
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if g.off != nil {
		g.idle = true
		go g.off(why)
	}
}

// Try says why this node could not have a VM of that definition.
func (n *Node) Try(name string, definition []byte) (*bundle.VM, error) {
	d, vm, err := n.trial(name, definition, nil)
	if err != nil {
		return nil, err
	}
	return d, vm.Close() // it was never on
}

// OnClose has a function called when the node is about to turn off and all VMs are off.
func (n *Node) OnClose(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.closers = append(n.closers, f)
}

func (n *Node) callClosers() {
	n.mu.Lock()
	all := n.closers
	n.closers = nil
	n.mu.Unlock()
	for _, f := range all {
		f()
	}
}
