package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/cluster/migrate"
	"ringo/hv"
	"ringo/storage/pool"
)

// Receive takes in a VM from another node, or answers what became of one. Whoever calls it
// has made sure that a node of this installation is at the other end.
func (n *Node) Receive(line io.ReadWriter) error {
	err := n.target.Serve(line)
	if err != nil {
		n.log.Warnf("a VM from another node: %v", err)
	}
	return err
}

// arrivals is the node as a migrate.Host.
type arrivals struct {
	node *Node
	mu   sync.Mutex
	made map[string]*arriving // by the ID of the move
}

// arriving is a VM that comes.
type arriving struct {
	*hv.Arrival
	id      string   // of the move
	vm      *VM      // nil before it is defined
	volumes []string // that were made for it
	run     bool     // once the cluster says that it is this node's
}

// Name implements migrate.Host.
func (a *arrivals) Name() string { return a.node.Settings().Name }

// Forget implements migrate.Host.
func (a *arrivals) Forget(id string) error { return a.node.defs.keeper.strike(id) }

// staleTime is how long a VM that comes waits for what this node has of an earlier run of
// it: a node that was cut off hears only then that the cluster has taken the VM away.
const staleTime = 10 * time.Second

// free tells whether the node has no VM of that name.
func (n *Node) free(name string) bool {
	w := n.Watch()
	defer w.Close()
	for patience := time.After(staleTime); ; {
		v, err := n.VM(name)
		if err != nil {
			return true
		}
		if !v.Foreign() {
			return false
		}
		select {
		case <-w.C:
		case <-patience:
			return false
		}
	}
}

// Obstacles implements migrate.Host.
func (a *arrivals) Obstacles(h *migrate.Hello) []string {
	n := a.node
	var all []string
	say := func(format string, args ...any) { all = append(all, fmt.Sprintf(format, args...)) }
	if err := n.open(); err != nil {
		say("%v", err)
		return all
	}
	if !n.free(h.VM) {
		say("this node has a VM %s already", h.VM)
		return all
	}
	for name, sum := range h.Files {
		if data, ok := n.fileOf(name); !ok {
			say("the bundle of this node lacks the file %s; put the same files into the bundles of both nodes", name)
		} else if checksum(data) != sum {
			say("the file %s of this node's bundle has another content", name)
		}
	}
	if len(all) > 0 {
		return all
	}
	d, vm, err := n.trial(h.VM, []byte(h.Definition), nil)
	var wrong bundle.Problems
	switch {
	case errors.As(err, &wrong):
		for _, p := range wrong {
			say("%v: %s", p.Err, p.Msg)
		}
		return all
	case err != nil:
		say("%v", err)
		return all
	}
	defer vm.Close()
	if err := n.memory.Fits(d.Memory, overheadOf(d)); err != nil {
		say("%v: it %s", ErrMemory, whyRefused(err))
	}
	var t hv.Traits
	if err := json.Unmarshal(h.Machine, &t); err != nil {
		say("%v: %v", migrate.ErrProtocol, err)
		return all
	}
	if d.CPUID.Baseline != "" || seen(h, &t) == nil {
		all = append(all, vm.Misses(&t)...)
	} else {
		all = append(all, n.missesFrozen(h, &t)...)
	}
	if h.Epoch != 0 && !h.SharedImages && slices.ContainsFunc(d.Disks, sharedImage) {
		say("the version of Ringo on %s would lose writes to the VM's qcow2 image on a LUN; shut the VM down and start it here", h.From)
	}
	for _, name := range d.BootVolumes() {
		f, err := n.drives.volumeFile(name)
		if err == nil {
			err = f.close()
		}
		if err != nil {
			say("it boots from a volume that does not go with it: %v", err)
		}
	}
	for i := range d.Disks {
		if name := d.Disks[i].Volume; name != "" {
			if p, volume, err := n.Volume(name); err != nil {
				say("%v", err)
			} else if slices.ContainsFunc(p.Volumes(), func(v pool.Info) bool { return v.Name == volume }) {
				say("this node has a volume %s already", name)
			} else if _, free := p.Space(); h.Disks[i] > free {
				say("the volume %s needs up to %s, and the pool has %s free", name, mib(h.Disks[i]), mib(free))
			}
		}
	}
	return all
}

// Prepare implements migrate.Host.
func (a *arrivals) Prepare(h *migrate.Hello) (migrate.Arriving, error) {
	n := a.node
	if h.Epoch != 0 {
		return a.prepareGuest(h)
	}
	x := &arriving{id: h.ID}
	d, trial, err := n.trial(h.VM, []byte(h.Definition), nil)
	if err != nil {
		return nil, err
	}
	_ = trial.Close() // it was never on
	j := journey{ID: h.ID, VM: h.VM, Stage: stageComes, Node: h.From}
	for i := range d.Disks {
		if name := d.Disks[i].Volume; name != "" {
			j.Volumes = append(j.Volumes, name)
		}
	}
	if err := n.defs.keeper.note(j); err != nil {
		return nil, err
	}
	for i := range d.Disks {
		name := d.Disks[i].Volume
		if name == "" {
			continue
		}
		p, volume, err := n.Volume(name)
		if err == nil {
			err = p.Create(volume, h.Disks[i])
		}
		if err != nil {
			return nil, errors.Join(err, n.drop(x))
		}
		x.volumes = append(x.volumes, name)
	}
	if err := n.define(h.VM, []byte(h.Definition), "", keepMACs); err != nil {
		return nil, errors.Join(err, n.drop(x))
	}
	if x.vm, err = n.VM(h.VM); err == nil {
		err = x.vm.receive(x)
	}
	if err != nil {
		return nil, errors.Join(err, n.drop(x))
	}
	n.log.Infof("VM %s: comes from %s", h.VM, h.From)
	a.mu.Lock()
	defer a.mu.Unlock()
	a.made[h.ID] = x
	return x, nil
}

// receive makes room for the VM that comes.
func (v *VM) receive(x *arriving) error {
	return v.operate(func() error {
		if v.isDeleted() {
			return fmt.Errorf("%w: %q; it was deleted", ErrNoVM, v.Name())
		}
		if err := v.promise(); err != nil {
			return err
		}
		err := v.travel(true)
		if err != nil {
			return err
		}
		v.setArrives(true)
		x.Arrival, err = v.machine().Arrive()
		v.settle()
		return err
	})
}

func (v *VM) setArrives(yes bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.arrives = yes
}

// connect plugs the VM's network cards in. Their networks hear that they are here now.
func (v *VM) connect() (err error) {
	v.setArrives(false)
	for _, w := range v.node.Networks() {
		for _, p := range w.Ports() {
			if PortOwner(p.Name()) == v.Name() {
				err = errors.Join(err, p.SetUp(true))
			}
		}
	}
	return err
}

// State takes the state, once all that came before is on the disks.
func (x *arriving) State(p []byte) error {
	x.vm.mu.Lock()
	disks := slices.Clone(x.vm.disks)
	x.vm.mu.Unlock()
	for i := len(disks) - 1; i >= 0; i-- {
		if x.vm.def().Disks[i].SAN != "" { // it did not come, and is the other node's still
			disks = slices.Delete(disks, i, i+1)
		}
	}
	if err := flush(disks); err != nil {
		return err
	}
	return x.Arrival.State(p)
}

// Activate makes the VM this node's for good, and lets it run.
func (x *arriving) Activate(run bool) error {
	v := x.vm
	k := v.node.defs.keeper
	return v.operate(func() error {
		_, err := k.advance(x.id, stageHere)
		if err == nil {
			err = v.connect()
		}
		if err == nil {
			err = x.Arrival.Activate(run)
		}
		if err != nil {
			// What is on the disk now counts after a restart, and the source must not be told
			// anything else.
			if _, no := k.advance(x.id, stageComes); no != nil {
				err = fmt.Errorf("%w: %w", migrate.ErrOpen, errors.Join(err, no))
			}
			return err
		}
		v.mu.Lock()
		defer v.mu.Unlock()
		v.begun()
		v.travels = false
		return nil
	})
}

// Cancel gives back what the VM has here.
func (x *arriving) Cancel() error {
	return x.vm.operate(func() error {
		err := x.Arrival.Cancel()
		x.vm.settle()
		return err
	})
}

// Ended implements migrate.Host.
func (a *arrivals) Ended(h *migrate.Hello, runs bool) {
	a.mu.Lock()
	x := a.made[h.ID]
	delete(a.made, h.ID)
	a.mu.Unlock()
	if h.Epoch != 0 && !runs {
		a.node.Dismiss(x.vm)
		a.node.log.Infof("VM %s: did not come from %s", h.VM, h.From)
		return
	}
	if runs {
		a.node.log.Infof("VM %s: has come from %s", h.VM, h.From)
		return
	}
	if err := a.node.drop(x); err != nil {
		a.node.log.Errorf("VM %s: it did not come, and something of it is left: %v", h.VM, err)
		return
	}
	a.node.log.Infof("VM %s: did not come from %s", h.VM, h.From)
}

// drop takes away what was made for a VM that does not come.
func (n *Node) drop(x *arriving) error {
	var err error
	if x.vm != nil {
		err = n.Delete(x.vm.Name(), Any)
	}
	return errors.Join(err, n.deleteVolumes(x.volumes), n.defs.keeper.strike(x.id))
}
