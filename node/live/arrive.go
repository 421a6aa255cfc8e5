package live

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/memory"
	"ringo/node/errdefs"
	"ringo/node/vm"
)

// Result says what has become of the VMs in a live restart.
type Result struct {
	// Kept counts the VMs that have continued, and Waiting those that still wait for their cluster or their disks.
	Kept, Waiting int
	// Pause is the longest time for which a guest has stood still, and DiskWait the same for a VM's disks.
	Pause, DiskWait time.Duration
	// Lost has an error for each VM that boots instead.
	Lost []error
	// FellBack says that the image of a live update has failed, and that the earlier one runs again.
	FellBack bool
}

// Arrival is a start that the last one has handed VMs to. The node calls Restore, Continue, OpenLocalDisks and Finish.
type Arrival struct {
	Node *Node

	env        *Env
	handover   Handover
	index      *chainReader
	unreadable error // of the node's record
	vms        []*keptVM

	mu     sync.Mutex
	result Result
}

// keptVM is one VM of an Arrival.
type keptVM struct {
	entry
	*vm.Kept  // nil until the VM is built
	keeper    memory.Keeper
	stoppedAt uint64
	err       error // why it cannot continue
}

func (k *keptVM) chunk(c *memory.ChunkFrames) error { return k.Adopt(k.keeper, c) }

// Arrive reads the node's record. It returns nil unless this is a live start.
func (e *Env) Arrive() *Arrival {
	handover := e.Machine.HandedOver()
	if handover.Records == 0 {
		return nil
	}
	a := &Arrival{env: e, handover: handover, index: e.open(link(handover.Records))}
	var entries []entry
	a.Node, entries, a.unreadable = readNode(a.index)
	for _, x := range entries {
		a.vms = append(a.vms, &keptVM{entry: x, keeper: e.Machine})
	}
	a.result.FellBack = handover.FellBack
	if f := a.Node.Fault; f != nil {
		for _, why := range f.Lost {
			a.result.Lost = append(a.result.Lost, errors.New(why))
		}
	}
	return a
}

// Restore builds the VMs, for which it needs no storage. None of them runs yet. So an image that refuses one can leave
// all of them to the image that it came from.
func (a *Arrival) Restore() {
	e := a.env
	a.sortEntries()
	refused := e.inParallel(len(a.vms), func(i int) error {
		k := a.vms[i]
		k.err = errdefs.ErrInternal // which stays after a panic
		k.err = a.restore(k)
		return k.err
	})
	if err := errors.Join(a.unreadable, refused); err != nil && a.handover.CanFallBack {
		e.Log.Errorf("this image cannot take the VMs over: %v", err)
		e.Machine.FallBack()
	}
}

// Continue lets the guests run, but for those whose disks another node could have written meanwhile. It then frees what
// else the last start has held.
func (a *Arrival) Continue() {
	defer a.env.Machine.Release()
	a.env.Machine.Spend()
	if a.unreadable != nil {
		a.lose(fmt.Errorf("the list of VMs: %w", a.unreadable))
	}
	a.update(func(r *Result) { r.Waiting = len(a.vms) })
	for _, k := range a.vms {
		if k.err == nil {
			k.err = k.Continue()
		}
	}
	a.index.wipe()
	a.giveUpFailed()
}

// sortEntries tells the node which VMs to start, and drops those without a record.
func (a *Arrival) sortEntries() {
	wanted := map[string]bool{}
	for _, k := range a.vms {
		wanted[k.vm] = true
		if k.lost != "" {
			a.lose(named(k.vm, errors.New(k.lost)))
		}
	}
	if a.unreadable == nil {
		a.env.VMs.AutostartOnly(wanted)
	}
	a.vms = slices.DeleteFunc(a.vms, func(k *keptVM) bool { return k.record == 0 })
}

// restore builds a VM from its record, and leaves it paused. It neither writes nor frees a kept frame, even after an error.
func (a *Arrival) restore(k *keptVM) error {
	d, rest, err := readDescription(a.env.open(k.record))
	if err != nil {
		return err
	}
	k.stoppedAt = d.stoppedAt
	if k.Kept, err = a.env.VMs.ReceiveKept(&d.Description); err != nil {
		return err
	}
	k.OnResume = func() { a.update(func(r *Result) { r.Pause = max(r.Pause, a.since(k.stoppedAt)) }) }
	if err := k.BeginAdoption(d.stoppedAt); err != nil {
		return err
	}
	state, err := readContent(rest, k)
	if err != nil {
		return err
	}
	return errors.Join(k.ExpectAddresses(d.addresses), k.State(state))
}

func (a *Arrival) since(tsc uint64) time.Duration {
	return time.Duration(float64(a.env.TSC()-tsc) / float64(a.env.TSCHz) * float64(time.Second))
}

// OpenLocalDisks gives the VMs the node's own disks, whose drivers and pools have started. The VMs that fail wait until
// Finish, so that the caller can still take them back to the last image.
func (a *Arrival) OpenLocalDisks(ctx context.Context) error {
	return a.env.inParallel(len(a.vms), func(i int) error {
		k := a.vms[i]
		k.err = k.Kept.OpenLocalDisks(ctx)
		return named(k.vm, k.err)
	})
}

// Finish boots the VMs that have failed. In the background, it gives the others their cluster's consent and their
// remaining disks, and then calls done.
func (a *Arrival) Finish(ctx context.Context, done func()) {
	a.giveUpFailed()
	go func() {
		defer done()
		_ = a.env.inParallel(len(a.vms), func(i int) error {
			k := a.vms[i]
			if err := a.env.guard(func() error { return k.Kept.Finish(ctx) }); err != nil {
				a.giveUp(k, err)
				return nil
			}
			a.update(func(r *Result) {
				r.Waiting--
				r.Kept++
				r.DiskWait = max(r.DiskWait, a.since(k.stoppedAt))
			})
			return nil
		})
	}()
}

// AwaitsCluster reports whether a guest stands still because the node has no lease. It is called after Finish.
func (a *Arrival) AwaitsCluster() bool {
	return slices.ContainsFunc(a.vms, func(k *keptVM) bool { return k.Kept.AwaitsCluster() })
}

func (a *Arrival) giveUpFailed() {
	a.vms = slices.DeleteFunc(a.vms, func(k *keptVM) bool {
		if k.err != nil {
			a.giveUp(k, k.err)
		}
		return k.err != nil
	})
}

func (a *Arrival) giveUp(k *keptVM, why error) {
	if k.Kept == nil || k.GiveUp() {
		a.lose(named(k.vm, why))
	}
	a.update(func(r *Result) { r.Waiting-- })
}

func (a *Arrival) lose(why error) {
	a.env.Log.Errorf("the live restart has not kept a VM, which boots as after a power cut: %v", why)
	a.update(func(r *Result) { r.Lost = append(r.Lost, why) })
}

// named makes sure that an error begins with the name of its VM.
func named(vm string, err error) error {
	if err == nil || strings.HasPrefix(err.Error(), "VM "+vm+": ") {
		return err
	}
	return fmt.Errorf("VM %s: %w", vm, err)
}

func (a *Arrival) update(change func(*Result)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	change(&a.result)
}

// Result returns what has become of the VMs so far.
func (a *Arrival) Result() *Result {
	a.mu.Lock()
	defer a.mu.Unlock()
	r := a.result
	r.Lost = slices.Clip(r.Lost)
	return &r
}

// Refuse ends a live start that has no settings for the VMs. They go back to the last image, if there is one.
func (a *Arrival) Refuse() {
	m := a.env.Machine
	m.FallBack()
	m.Spend()
	a.index.wipe()
	m.Release()
	a.lose(errors.New("the node cannot use its bundle"))
}
