package node

import (
	"fmt"
	"slices"
	"time"

	"ringo/hv"
	"ringo/internal/limits"
	"ringo/internal/panics"
	"ringo/memory"
	"ringo/node/live"
	"ringo/node/vm"
)

const (
	// The node restarts live after at most maxPanics within panicWindow. After the last of them, management's loops rest for
	// that time, since one of them may lead to the panic.
	maxPanics   = 2
	panicWindow = 10 * time.Minute
	// salvageLimit is how long such a restart may take, before the program ends.
	salvageLimit = 5 * time.Second
	maxStack     = 16 << 10
)

// recentPanics returns the times of the restarts after panics within panicWindow, including one that is under way.
func (s *liveState) recentPanics() (all []time.Time) {
	if a := s.arrival.Load(); a != nil {
		all = slices.Clone(a.Node.Panics)
	}
	if now := s.panicked.Load(); now != nil {
		all = append(all, *now)
	}
	return slices.DeleteFunc(all, func(t time.Time) bool { return time.Since(t) >= panicWindow })
}

// RestUntil returns the time before which management starts no loop. It is zero unless the node has panicked repeatedly.
func (n *Node) RestUntil() time.Time {
	a := n.live.arrival.Load()
	if a == nil || len(a.Node.Panics) < maxPanics || a.Node.Fault == nil {
		return time.Time{}
	}
	return a.Node.Panics[len(a.Node.Panics)-1].Add(panicWindow)
}

// LogPanic reports a panic that was stopped by code without a log.
func (n *Node) LogPanic(p *panics.Panic) {
	where := "management"
	if p.InStorage {
		where = "the storage"
	}
	n.Log.Panic(where, p)
}

func (n *Node) canSalvage() bool {
	machine := n.host.Live
	return n.live.salvages.Load() && machine != nil && machine.Check() == nil && !n.HasVirtualFunctions()
}

// RestartAfterLoss restarts the node after a recovered panic that has lost requests of a disk, since others may wait for
// those for ever. A node that cannot restart live goes on: what may hang is less than what the end of the machine costs.
func (n *Node) RestartAfterLoss(p *panics.Panic) {
	if !n.canSalvage() || len(n.live.recentPanics()) >= maxPanics {
		return
	}
	n.restartAfter(p, panics.Storage, n.onOrCrashedByHost())
	panic(p) // that has failed, and has left the disks stopped
}

// onOrCrashedByHost names the VMs that should run after such a restart. The panic has just ended the one whose vCPU it was
// on, which is no more at fault than the others.
func (n *Node) onOrCrashedByHost() (names []string) {
	for _, v := range n.VMs.List() {
		if s := v.Status(); vm.IsOn(s.State) || s.Reason.Cause == hv.CauseHost {
			names = append(names, v.Name())
		}
	}
	return names
}

// RestartAfterPanic restarts the node under the VMs that a panic cannot have harmed. It returns if it cannot, and the
// caller then ends the program.
func (n *Node) RestartAfterPanic(p *panics.Panic, reach panics.Reach) {
	if n.canSalvage() {
		n.restartAfter(p, reach, nil)
	}
}

// restartAfter does that. The VMs in boot run afterwards, also if they are off by now.
func (n *Node) restartAfter(p *panics.Panic, reach panics.Reach, boot []string) {
	s, machine := &n.live, n.host.Live
	if p.InStorage { // it may have been raised again, on a stack without the storage's frames
		reach = max(reach, panics.Storage)
	}
	if !s.panicked.CompareAndSwap(nil, new(time.Now())) {
		n.awaitSalvage(reach)
		return
	}
	if len(s.recentPanics()) > maxPanics {
		return
	}
	restart := func(records memory.HPA) { machine.Restart(records, "") }
	if machine.HandedOver().CanFallBack {
		restart = machine.GoBack
	}
	fault := &live.Fault{Text: fmt.Sprint(p.Value), Place: p.Place, Stack: limits.Cut(string(p.Stack), maxStack)}
	order := live.Order{Describe: n.describer(fault, n.overwritten()), Jump: restart, Boot: boot}
	failed := make(chan error, 1)
	go func() { failed <- n.liveEnv().Salvage(reach, order) }()
	select {
	case <-failed:
	case <-time.After(salvageLimit):
	}
}

// awaitSalvage parks a goroutine that panics during the restart after another panic. If that may have harmed more than the
// node's own state, it lets the program end instead, since the restart might keep a VM that it should not.
func (n *Node) awaitSalvage(reach panics.Reach) {
	if reach == panics.Node {
		time.Sleep(salvageLimit)
	}
}
