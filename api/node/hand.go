package node

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"ringo/cluster/migrate"
	"ringo/hv"
)

// Hand sends a running VM of the cluster to another node. commit is that of
// migrate.Options; from then on only the cluster says where the VM goes on, by GoOn or Dismiss.
// After an error before that, it goes on here.
func (n *Node) Hand(ctx context.Context, name string, epoch uint64, open Line, o MoveOptions, commit func(context.Context, error) error) error {
	v, err := n.VM(name)
	if err != nil {
		return err
	}
	if v.guest == nil {
		return fmt.Errorf("VM %s: the cluster does not have it", name)
	}
	h, along, err := v.farewell()
	if err != nil {
		return err
	}
	h.Epoch = epoch
	line, err := open(ctx)
	if err != nil {
		return fmt.Errorf("VM %s: move to %s: %w", name, o.To, err)
	}
	defer line.Close()
	defer context.AfterFunc(ctx, func() { _ = line.Close() })()
	if o.Check {
		return migrate.Check(line, *h)
	}
	if err := v.operate(func() error { return v.travel(true) }); err != nil {
		return err
	}
	d, err := v.machine().Depart(along)
	if err != nil {
		return errors.Join(err, v.travel(false))
	}
	v.mu.Lock()
	v.leaving = d
	v.mu.Unlock()
	v.logf(LevelInfo, "VM %s: moves to %s", name, o.To)
	asked := false
	o.Commit = func(ctx context.Context, why error) error {
		asked = true
		return commit(ctx, why)
	}
	o.Stood = func(t time.Duration) {
		n.log.Infof("VM %s: stood still for some %v until the cluster had it on %s", name, t.Round(100*time.Microsecond), o.To)
	}
	err = migrate.Send(ctx, line, *h, handover{d, v}, o.Options)
	if err != nil {
		v.logf(LevelWarn, "VM %s: does not move: %v", name, err)
	}
	if err != nil && !asked {
		v.GoOn()
	}
	return err
}

// handover is the departure of a VM of the cluster.
type handover struct {
	*hv.Departure
	vm *VM
}

// Freeze pauses the VM and flushes the images that the target reads.
func (h handover) Freeze(ctx context.Context) error {
	if err := h.Departure.Freeze(ctx); err != nil {
		return err
	}
	return h.vm.flushImages(ctx)
}

// Ran is also true of a VM that is paused only because this node's lease has run out.
func (h handover) Ran() bool { return h.Departure.Ran() || h.vm.overdue() }

// GoOn lets a VM of the cluster run here: one that has come or was about to leave goes on,
// any other one starts.
func (v *VM) GoOn() {
	err := v.operate(func() error {
		v.mu.Lock()
		leaving, arrived := v.leaving, v.arrived
		v.leaving, v.arrived = nil, nil
		v.mu.Unlock()
		switch {
		case leaving != nil:
			return errors.Join(leaving.Stay(), v.travel(false))
		case arrived != nil:
			return v.land(arrived)
		}
		return nil
	})
	if err != nil {
		v.logf(LevelError, "VM %s: %v", v.Name(), err)
	}
	v.Begin()
}

// land lets a VM run that has come. If it cannot, it is turned off, to start anew. The caller
// holds op.
func (v *VM) land(x *arriving) error {
	v.setArrives(false) // also a new start reserves its LUNs and connects its NICs
	err := v.loadImages()
	if err == nil {
		err = v.connect()
	}
	if err == nil {
		err = x.Arrival.Activate(x.run)
	}
	if err != nil {
		err = errors.Join(fmt.Errorf("it has come, and cannot go on, so that it starts anew: %w", err), x.Arrival.Cancel())
		v.settle()
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.travels = false
	if err == nil {
		v.begun()
	}
	return err
}

// prepareGuest makes room for a VM of the cluster.
func (a *arrivals) prepareGuest(h *migrate.Hello) (migrate.Arriving, error) {
	n := a.node
	if n.inCluster() == nil {
		return nil, errors.New("this node is in no cluster")
	}
	var t hv.Traits
	if err := json.Unmarshal(h.Machine, &t); err != nil {
		return nil, fmt.Errorf("%w: %w", migrate.ErrProtocol, err)
	}
	n.defs.change.Lock()
	v, err := n.admit(h.VM, []byte(h.Definition), &guest{cpu: seen(h, &t), from: h.Epoch})
	n.defs.change.Unlock()
	if err != nil {
		return nil, err
	}
	x := &arriving{id: h.ID, vm: v}
	if err := v.receive(x); err != nil {
		n.Dismiss(v)
		return nil, err
	}
	n.log.Infof("VM %s: comes from %s", h.VM, h.From)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.made[h.ID] = x
	return x, nil
}

// Hold implements migrate.Host.
func (a *arrivals) Hold(h *migrate.Hello, run bool) {
	a.mu.Lock()
	x := a.made[h.ID]
	a.mu.Unlock()
	x.run = run
	x.vm.mu.Lock()
	defer x.vm.mu.Unlock()
	x.vm.arrived = x
}

// Decided implements migrate.Host. A VM that Admit has adopted stays, whatever the cluster
// has decided since: from then on only the cluster ends it.
func (a *arrivals) Decided(h *migrate.Hello) bool {
	a.mu.Lock()
	v := a.made[h.ID].vm
	a.mu.Unlock()
	if c := a.node.inCluster(); c != nil && c.Decided(h.VM, h.Epoch) {
		return !v.isDeleted()
	}
	return !v.abandon()
}
