package node

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/memory"
	"ringo/node/live"
	"ringo/node/vm"
)

// logTime is how long the frozen guests wait for the last lines of the logs to be stored.
const logTime = 200 * time.Millisecond

// LiveCluster is a node's cluster, as far as a live restart concerns it.
type LiveCluster interface {
	// Obstacles lists why the cluster cannot do without this node for a moment.
	Obstacles() []Obstacle
	// AskForAbsence returns when another member leads, and will fail none of this node's VMs over for a while.
	AskForAbsence(context.Context) error
	CancelAbsence()
	// Start identifies this start of the member.
	Start() (id uint64, hasHadLease bool)
}

// SetLiveCluster is called when the node takes up its membership, and with nil when that ends.
func (n *Node) SetLiveCluster(c LiveCluster) { n.live.cluster.Store(&c) }

func (n *Node) liveCluster() LiveCluster {
	if c := n.live.cluster.Load(); c != nil {
		return *c
	}
	return nil
}

func (n *Node) liveEnv() *live.Env {
	h := &n.host.HV
	return &live.Env{Log: n.Log, VMs: n.VMs, Machine: n.host.Live, Frames: h.Frames, TSC: h.TSC, TSCHz: h.TSCHz}
}

// RefuseLive returns an error that names the obstacles to a live restart, or nil if there are none.
func RefuseLive(obstacles []Obstacle) error {
	if len(obstacles) == 0 {
		return nil
	}
	var texts []string
	for _, o := range obstacles {
		texts = append(texts, o.Text)
	}
	return errcode.Conflict.New("the node cannot restart live: "+strings.Join(texts, "; "), "")
}

// RestartLive restarts the node under its VMs, into the image that its next boot would take. The local VMs in shutDown are
// shut down before, and boot afterwards. It returns only if the restart has failed, and the other VMs run on then.
func (n *Node) RestartLive(ctx context.Context, shutDown ...string) error {
	n.updating.Lock() // no update may change the slots meanwhile
	defer n.updating.Unlock()
	given, err := n.findGivenUp(shutDown)
	if err != nil {
		return err
	}
	if err := RefuseLive(n.obstaclesButImage(given)); err != nil {
		return err
	}
	defer n.BeginGoingDown()()
	next, err := n.nextLiveImage()
	if err != nil {
		return err
	}
	slots := n.overwritten()
	if next.slot != "" {
		slots = live.Overwritten{Last: slots.Running}
		if err := n.host.Live.Load(next.file); err != nil {
			return fmt.Errorf("the image in slot %s: %w", next.slot, err)
		}
		// The boot loader is not told of this trial, so a reset during it boots the default image.
		if err := next.disks.each(func(d bootDisk) error { return d.EndTrial() }); err != nil {
			return err
		}
		defer n.resumeWaitingUpdate(next)
	}
	n.noteMissingDisks()
	stopped := n.shutDownGuests(ctx, given)
	defer n.startAgain(stopped)

	order := live.Order{Describe: n.describer(nil, slots)}
	for _, v := range stopped {
		order.Boot = append(order.Boot, v.Name())
	}
	if c := n.liveCluster(); c != nil {
		order.Announce = c.AskForAbsence
		defer c.CancelAbsence()
	}
	order.Jump = func(records memory.HPA) {
		n.storeLogs()
		n.host.Live.Restart(records, next.slot)
	}
	n.Log.Infof("restarting live")
	return n.liveEnv().Restart(ctx, order)
}

// findGivenUp returns the VMs that a user wants to be shut down for a live restart.
func (n *Node) findGivenUp(names []string) (map[*vm.VM]bool, error) {
	all := map[*vm.VM]bool{}
	for _, name := range names {
		v, err := n.VMs.Find(name)
		if err == nil {
			err = v.CheckNextStartCanBoot()
		}
		if err != nil {
			return nil, fmt.Errorf("shut-down: %w", err)
		}
		all[v] = true
	}
	return all, nil
}

// shutDownGuests returns the VMs that it has turned off.
func (n *Node) shutDownGuests(ctx context.Context, which map[*vm.VM]bool) (stopped []*vm.VM) {
	for v := range which {
		if vm.IsOn(v.Machine().State()) {
			stopped = append(stopped, v)
		}
	}
	if len(stopped) > 0 {
		n.VMs.StopGuests(ctx, time.Time{}, func(v *vm.VM) bool { return which[v] })
	}
	return stopped
}

// startAgain starts the VMs that were shut down for a restart that has failed.
func (n *Node) startAgain(stopped []*vm.VM) {
	for _, v := range stopped {
		if vm.IsOn(v.Machine().State()) {
			continue
		}
		if err := v.Start(); err != nil {
			n.Log.Errorf("%v", err)
		}
	}
}

func (n *Node) storeLogs() {
	stored := make(chan struct{})
	go func() {
		defer close(stored)
		n.Audit.Close()
		n.StoredLog.Close()
	}()
	select {
	case <-stored:
	case <-time.After(logTime):
	}
}
