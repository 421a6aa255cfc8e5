package node

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"ringo/api/bundle"
	"ringo/internal/panics"
	"ringo/internal/wait"
	"ringo/node/live"
	"ringo/node/store"
	"ringo/storage/block"
)

// takeOverTime is how long the image of a live update has to open the VMs' local disks and to get a lease, before the last
// one gets the VMs back. The cluster waits a little longer before it fails them over.
const takeOverTime = 45 * time.Second

// liveState is the node's side of live restarts.
type liveState struct {
	arrival   atomic.Pointer[live.Arrival] // nil unless a live restart has started the node
	restoring atomic.Bool                  // the kept VMs are being built
	reopening atomic.Bool                  // their local disks are being opened
	cluster   atomic.Pointer[LiveCluster]
	missing   atomic.Pointer[[]string] // live.Node.MissingDisks

	salvages atomic.Bool               // the start is far enough for a restart after a panic
	panicked atomic.Pointer[time.Time] // nil until such a restart has begun
}

// expectsPool reports whether kept VMs may name a cluster pool, which the node does not know yet.
func (s *liveState) expectsPool(name string) bool {
	return s.restoring.Load() && slices.Contains(s.arrival.Load().Node.ClusterPools, name)
}

// arrive returns nil unless this is a live start. Only the first call gets the handover.
func (n *Node) arrive() *live.Arrival {
	if n.host.Live == nil || n.live.arrival.Load() != nil {
		return nil
	}
	a := n.liveEnv().Arrive()
	if a != nil {
		n.live.arrival.Store(a)
	}
	return a
}

// loadLive is Load after a live restart. The guests continue first. Then the drivers and the storage start, for which
// their requests wait.
func (n *Node) loadLive(b *bundle.Bundle, a *live.Arrival) (err error) {
	kept := a.Node
	n.reportFault(kept.Fault)
	if a.Result().FellBack {
		n.slotOverwritten.Store(kept.Overwritten.Last)
	} else {
		n.slotOverwritten.Store(kept.Overwritten.Running)
		n.lastOverwritten.Store(kept.Overwritten.Last)
	}
	n.live.missing.Store(&kept.MissingDisks)
	n.Pools.KeepKeys(kept.PoolKeys)
	n.Networks.TrustClock()
	for _, p := range kept.Ports {
		n.addPort(n.DriverVMs.Expect(p), nil) // Networks.Load restores their names
	}
	if kept.Settings != nil {
		err = n.Config.LoadKept(b, &store.Kept{Text: kept.Settings, Capacity: kept.SettingsRoom}, &n.inventory)
	} else {
		n.awaitLateDisks()
		err = n.loadSettings(b)
	}
	b = n.Config.Bundle()
	n.useSettings(b)
	n.Overcommit.ExpectSwap((*block.Info)(kept.Swap))
	n.Networks.BeginImport(kept.Networks)
	err = errors.Join(err, n.Networks.Load(b.Networks, n.inventory.Get().NICs), n.VMs.Load(b))

	n.live.restoring.Store(true)
	a.Restore()
	n.live.restoring.Store(false)
	err = errors.Join(err, n.Networks.EndImport())
	a.Continue()
	n.live.salvages.Store(true)

	n.live.reopening.Store(true)
	takingOver, done := context.WithCancel(n.life)
	go n.limitTakeOver(takingOver, a)
	failed := n.openStateLate(b, kept.Settings != nil)
	n.awaitDriverVMs(b)
	n.claimLUNs(b)
	err = errors.Join(err, failed, n.Pools.Apply(b.Pools))
	if failed = errors.Join(failed, a.OpenLocalDisks(n.life)); failed != nil {
		n.goBack(failed)
	}
	n.startServices()
	n.finishLive(a, done)
	n.live.reopening.Store(false)
	return err
}

// awaitLateDisks starts the drivers of the machine's disks, and reports whether they had not started yet.
func (n *Node) awaitLateDisks() bool {
	find := n.host.LateDisks
	if find == nil {
		return false
	}
	n.host.LateDisks = nil
	n.Disks.AddFirst(find())
	return true
}

// openStateLate starts the disks' drivers and all driver VMs, and opens node.state, unless that has given the settings.
func (n *Node) openStateLate(b *bundle.Bundle, handedOver bool) (err error) {
	defer n.openLogs()
	if !handedOver {
		return nil
	}
	if n.awaitLateDisks() {
		n.unbindStored() // the controllers had no drivers before
	}
	state := n.live.withoutMissing(n.Config.Store().Device())
	if n.host.DriverPack != nil {
		n.startDrivers(n.driverPlan(b), slices.Clone(state))
	}
	n.awaitUSBDisks(state...)
	return n.Config.OpenDisk(n.Disks)
}

// limitTakeOver goes back to the last image if VMs still wait after takeOverTime. The time in which driver VMs start does
// not count, since the last image would need it too.
func (n *Node) limitTakeOver(ctx context.Context, a *live.Arrival) {
	for left := takeOverTime; left > 0; {
		if !wait.Sleep(ctx, time.Second) {
			return
		}
		if len(n.DriverVMs.Starting()) == 0 {
			left -= time.Second
		}
	}
	switch {
	case n.live.reopening.Load():
		n.goBack(fmt.Errorf("it has not opened the node's disks after %v", takeOverTime))
	case a.AwaitsCluster():
		n.goBack(fmt.Errorf("it has no lease from its cluster after %v", takeOverTime))
	}
}

// finishLive calls done when no VM waits any more.
func (n *Node) finishLive(a *live.Arrival, done func()) {
	if a.Result().FellBack {
		n.Log.Errorf("the image of the live update has failed, so this one has taken the VMs back")
	}
	a.Finish(n.life, func() {
		done()
		r := a.Result()
		n.Log.Infof("restarted live; VMs that continue: %d, after a pause of %v; their disks have waited for %v",
			r.Kept, r.Pause.Round(time.Millisecond), r.DiskWait.Round(time.Millisecond))
	})
}

// goBack hands the VMs to the image that a live update has replaced. It returns if there is none, or if that fails.
func (n *Node) goBack(why error) {
	n.updating.Lock()
	defer n.updating.Unlock()
	if !n.host.Live.HandedOver().CanFallBack {
		return
	}
	n.Log.Errorf("this image cannot serve the VMs, and goes back to the last one: %v", why)
	fault := &live.Fault{Text: why.Error()}
	for _, lost := range n.LiveStart().Lost {
		fault.Lost = append(fault.Lost, lost.Error())
	}
	order := live.Order{Describe: n.describer(fault, n.overwritten()), Jump: n.host.Live.GoBack}
	n.Log.Errorf("it cannot go back: %v", n.liveEnv().Restart(n.life, order))
}

// forgetLastImage is called when the running image is proven.
func (n *Node) forgetLastImage() {
	if n.host.Live != nil {
		n.host.Live.ForgetLastImage()
	}
}

// reportFault logs why the last start has restarted by itself. A panic raises its alert.
func (n *Node) reportFault(f *live.Fault) {
	switch {
	case f == nil:
	case f.Place == "":
		n.Log.Errorf("the last image has gone back to this one: %s", f.Text)
	default:
		n.Log.Panic("the node, which has restarted live,", &panics.Panic{Value: f.Text, Place: f.Place, Stack: []byte(f.Stack)})
	}
}

// RefuseKeptVMs is called instead of Load by a node that cannot use its bundle.
func (n *Node) RefuseKeptVMs() {
	if a := n.arrive(); a != nil {
		a.Refuse()
	}
	n.awaitLateDisks()
}

// LiveStart returns what has become of the VMs, if the node has started by a live restart; otherwise nil.
func (n *Node) LiveStart() *live.Result {
	if a := n.live.arrival.Load(); a != nil {
		return a.Result()
	}
	return nil
}

// Predecessors identifies the starts of the cluster's member that have handed their VMs on to this one.
func (n *Node) Predecessors() []uint64 {
	if a := n.live.arrival.Load(); a != nil {
		return a.Node.Members
	}
	return nil
}
