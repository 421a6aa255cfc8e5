package wake

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/rolling"
	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/control/replicated"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/internal/limits"
	"ringo/internal/wait"
	"ringo/network/ether"
	"ringo/node/log"
	"ringo/node/network"
	"ringo/node/vm"
)

const (
	// interval is the time between magic packets, and between checks of this node's record.
	interval = 5 * time.Second
	maxNICs  = 32
	macSize  = len(ether.MAC{})

	// The time that a node has to come up, in seconds.
	minWithin, defaultWithin, maxWithin = 10, 600, 3600
)

// Waker powers other members on.
type Waker struct {
	Log      *log.Log
	HA       *vm.HA
	Networks *network.Manager
	Cluster  *peers.Cluster
	Tasks    *task.Manager
	// Addresses holds each member's MAC addresses, concatenated. Only that member writes them.
	Addresses replicated.Table
}

// Run keeps this node's record current until ctx ends. It also deletes the records of former members.
func (w *Waker) Run(ctx context.Context) {
	for warned := false; wait.Sleep(ctx, interval); {
		err := w.record()
		if err != nil && !warned {
			w.Log.Warnf("the other nodes cannot power this node on: %v", err)
		}
		warned = err != nil
	}
}

func (w *Waker) record() error {
	self, others := w.Cluster.Self, w.Cluster.OtherNodes()
	for name := range w.Addresses.All() {
		if name != self && !slices.Contains(others, name) && w.Cluster.Leased() && w.HA.Leads() {
			w.Addresses.DeleteLater(name)
		}
	}
	var record []byte
	nics := w.Networks.NICs()
	for _, nic := range nics[:min(len(nics), maxNICs)] {
		record = append(record, nic.MAC[:]...)
	}
	if last, _ := w.Addresses.Get(self); len(others) == 0 || bytes.Equal(record, last) {
		return nil
	}
	return w.Addresses.SetLater(self, record)
}

// Start starts a task that wakes a member. The task ends when the member
// answers.
func (w *Waker) Start(u users.User, name string, o v1.PowerOn) (*task.Task, error) {
	within := cmp.Or(o.Within, defaultWithin)
	switch {
	case within < minWithin || within > maxWithin:
		return nil, fault.Field("within", "found %d seconds, expected 10 seconds to 1 hour", within)
	case name != w.Cluster.Self && !slices.Contains(w.Cluster.OtherNodes(), name):
		return nil, errcode.NotFound.Suggest("there is no cluster member "+limits.Quote(name)+" to power on", remedy.ListNodesToPowerOn)
	}
	return w.Tasks.OfVM("").Start(u.Name, "power on "+name, 0, func(ctx context.Context, t *task.Task) error {
		if name == w.Cluster.Self || w.answers(ctx, name) {
			t.SetResult(name + " is up already")
			return nil
		}
		return w.wake(ctx, t, name, time.Duration(within)*time.Second)
	})
}

func (w *Waker) wake(ctx context.Context, t *task.Task, name string, within time.Duration) error {
	var targets []ether.MAC
	for record, _ := w.Addresses.Get(name); len(record) >= macSize; record = record[macSize:] {
		targets = append(targets, ether.MAC(record))
	}
	if len(targets) == 0 {
		return errcode.Conflict.New("no MAC address of "+name+" is known", "power it on by hand; a member records its addresses from release 0.4 on")
	}
	t.SetStep("waiting for "+name+" to boot", 0)
	for start := time.Now(); ctx.Err() == nil; {
		networks := w.Networks.Wake(targets)
		switch {
		case len(networks) == 0:
			return errcode.Conflict.New("this node has no network with a link", "ask another node")
		case wait.Sleep(ctx, interval) && w.answers(ctx, name):
			t.SetResult(fmt.Sprintf("%s is up after %v", name, time.Since(start).Round(time.Second)))
			return nil
		case time.Since(start) >= within:
			return errcode.Conflict.New(fmt.Sprintf("%s does not answer after %v of magic packets for %v on %s", name, within, targets, strings.Join(networks, ", ")),
				"enable Wake-on-LAN in its firmware, and ask a node in the same VLAN")
		}
	}
	return ctx.Err()
}

// answers reports whether a member is up, and not about to power off.
func (w *Waker) answers(ctx context.Context, name string) bool {
	ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
	defer cancel()
	status, err := w.Cluster.Peers.API(w.Cluster.SystemUser(), name).Node().Get(ctx)
	return err == nil && !slices.Contains(status.Health.Cluster, rolling.GoingDown)
}
