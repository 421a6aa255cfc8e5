package node

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"ringo/api/v1"
	"ringo/hv"
	"ringo/storage/checkpoint"
	"ringo/storage/pool"
)

// Revert makes a VM what it was at a snapshot: its definition, its disks, and if it was on
// its memory. What it is now is lost. The snapshot stays.
func (n *Node) Revert(ctx context.Context, vm, name string, progress func(n uint64)) error {
	v, err := n.VM(vm)
	if err != nil {
		return err
	}
	s, err := n.snapshot(vm, name)
	if err != nil {
		return err
	}
	if s.foreign {
		return foreignSnapshot(vm, name)
	}
	p, volume, err := n.Volume(s.volume)
	if err != nil {
		return err
	}
	d, err := p.Volume(volume)
	if err != nil {
		return err
	}
	defer d.Close()
	f, err := checkpoint.Open(d)
	if err == nil {
		err = n.possible(&f.About)
	}
	if err == nil {
		err = v.become(&f.About)
	}
	if err == nil && f.About.Memory > 0 {
		err = v.wake(ctx, f, progress)
	}
	if err != nil {
		return fmt.Errorf("VM %s: back to snapshot %s: %w", vm, name, err)
	}
	v.logf(LevelInfo, "VM %s: is again what it was at snapshot %s", vm, name)
	if f.About.Memory > 0 {
		v.logf(LevelWarn, "VM %s: %s", vm, v1.ClockAfterRevert)
	}
	return nil
}

// otherUser names a VM other than vm that has a volume, now or from its next start on.
func (n *Node) otherUser(vm, volume string) string {
	for _, user := range n.VolumeUsers()[volume] {
		if user != vm {
			return user
		}
	}
	return ""
}

// possible says what is in the way, before anything is changed.
func (n *Node) possible(a *checkpoint.About) error {
	for name, sum := range a.Files {
		if data, ok := n.fileOf(name); !ok {
			return fmt.Errorf("the node's bundle lacks the file %s", name)
		} else if checksum(data) != sum && a.Memory > 0 {
			return fmt.Errorf("the file %s of the node's bundle is not the one that it ran with", name)
		}
	}
	_, trial, err := n.trial(a.VM, []byte(a.Definition), nil)
	if err != nil {
		return err
	}
	_ = trial.Close() // it was never on
	have := map[string]bool{}
	for _, p := range n.Pools() {
		if open, err := p.Use(); err == nil {
			for _, v := range open.Volumes() {
				have[p.Name+"/"+v.Name] = true
			}
		}
	}
	for volume, snapshot := range a.Volumes {
		if other := n.otherUser(a.VM, volume); other != "" {
			return fmt.Errorf("%w: it would overwrite the volume %s, which VM %s has now; take the volume from that VM first", ErrInUse, volume, other)
		}
		for _, name := range []string{volume, snapshot} {
			if !have[name] {
				return fmt.Errorf("the volume %s is not there any more", name)
			}
		}
	}
	return nil
}

// become turns the VM off and gives it the definition and the disks that it had.
func (v *VM) become(a *checkpoint.About) error {
	n := v.node
	if s := v.machine().State(); on(s) || s == hv.StateCrashed {
		if err := v.Stop(); err != nil && on(v.machine().State()) {
			return err
		}
	}
	if text, _, err := n.VMText(a.VM); err != nil || string(text) != a.Definition {
		if err := n.define(a.VM, []byte(a.Definition), Any, keepMACs); err != nil {
			return err
		}
	}
	if err := v.rest(); err != nil {
		return err
	}
	defer v.free()
	pairs := map[*pool.Pool][]pool.Pair{}
	for volume, snapshot := range a.Volumes {
		p, name, err := n.Volume(volume)
		if err != nil {
			return err
		}
		_, of, _ := strings.Cut(snapshot, "/")
		pairs[p] = append(pairs[p], pool.Pair{Volume: name, Snapshot: of})
	}
	for p, list := range pairs {
		if err := p.Revert(list...); err != nil {
			return err
		}
	}
	return nil
}

// wake lets the VM go on with the memory that it had.
func (v *VM) wake(ctx context.Context, f *checkpoint.File, progress func(n uint64)) error {
	x := &arriving{vm: v}
	if err := v.receive(x); err != nil {
		return err
	}
	state, err := f.Restore(x, func(n uint64) error {
		progress(n)
		return ctx.Err()
	})
	if err == nil {
		err = x.State(state)
	}
	if err == nil {
		err = x.Activate(f.Ran)
	}
	if err != nil {
		return errors.Join(err, x.Cancel())
	}
	return nil
}
