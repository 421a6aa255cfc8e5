package cases

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
)

// redirect cuts the node's storage link for a while. What it has sent by then arrives afterwards.
func (r *poolRun) redirect() error {
	for _, state := range []string{v1.RouteRedirected, v1.RouteDirect} {
		r.at.CutStorage(state == v1.RouteRedirected)
		if err := r.routed(state); err != nil {
			return err
		}
		if err := r.copies(2); err != nil {
			return err
		}
	}
	return nil
}

func (r *poolRun) loseArray() error {
	for copies, on := range []bool{false, true} {
		if err := r.at.Arrays[0].SetPower(on); err != nil {
			return err
		}
		if err := r.copies(1 + copies); err != nil {
			return err
		}
	}
	return nil
}

// holdBack cuts the VM's node off from everything, and delivers its last writes when the next owner has
// overwritten their blocks.
func (r *poolRun) holdBack() error {
	last := r.at
	last.CutStorage(true)
	last.LAN.Pull(last.Number, true)
	if err := r.resumed(r.others(), last.Name); err != nil {
		return err
	}
	last.CutStorage(false)
	if err := r.works(); err != nil {
		return err
	}
	last.LAN.Pull(last.Number, false)
	return r.rejoined(last)
}

// losePower resets a node whose disk has a copy: the VM's, if it can.
func (r *poolRun) losePower() error {
	v, err := r.at.Volumes().Details(r.ctx, poolVolume)
	if err != nil {
		return err
	}
	for !slices.ContainsFunc(v.Legs, func(c v1.Copy) bool { return strings.HasPrefix(c.LUNs[0], r.at.Name+":") }) {
		if err := r.migrate(); err != nil {
			return err
		}
	}
	return r.failOver(1, r.at.SetPower)
}

// failOver turns the VM's node off by setPower, until the VM works on another with so many copies.
func (r *poolRun) failOver(copies int, setPower func(on bool) error) error {
	last := r.at
	if err := setPower(false); err != nil {
		return err
	}
	if err := r.resumed(r.others(), last.Name); err != nil {
		return err
	}
	if err := r.copies(copies); err != nil {
		return err
	}
	if err := errors.Join(setPower(true), last.AwaitAPI(r.ctx)); err != nil {
		return err
	}
	return r.rejoined(last)
}

// loseNode cuts the power of the VM's node. The copies are on arrays.
func (r *poolRun) loseNode() error { return r.failOver(2, r.at.SetPower) }

// isolate cuts the VM's node off from the other members. It keeps its paths to the arrays.
func (r *poolRun) isolate() error {
	last := r.at
	return r.partition(2, func(cut bool) { last.LAN.Pull(last.Number, cut) })
}

// partition cuts the VM's node off, until the VM works on another with so many copies. The node must have
// paused its instance before that one started.
func (r *poolRun) partition(copies int, setCut func(bool)) error {
	last := r.at
	setCut(true)
	next, err := awaitRunning(r.ctx, r.nodes, clusterVM, last.Name)
	if err == nil {
		err = apart(r.ctx, last, next, clusterVM)
	}
	if err == nil {
		err = r.resumed(r.nodes, last.Name)
	}
	if err == nil {
		err = r.copies(copies)
	}
	if err != nil {
		return err
	}
	setCut(false)
	return r.rejoined(last)
}

// rejoined waits until a node that has lost the VM has no instance of it, and the volume has all its copies.
func (r *poolRun) rejoined(last *qt.Managed) error {
	if err := r.until(last.Name+" has discarded its VM", func() bool {
		all, err := client.Get[[]v1.VM](r.ctx, last.Client, "/v1/vms")
		return err == nil && !slices.ContainsFunc(all, func(v v1.VM) bool { return v.Protected || v.Name == clusterVM })
	}); err != nil {
		return err
	}
	if err := settled(r.ctx, r.nodes); err != nil {
		return err
	}
	v, err := r.at.Volumes().Get(r.ctx, poolVolume)
	if err != nil {
		return err
	}
	if err := r.copies(v.Copies); err != nil {
		return err
	}
	at, err := awaitRunning(r.ctx, r.nodes, clusterVM, "")
	if err == nil && at != r.at {
		err = fmt.Errorf("the VM went from %s to %s when %s came back", r.at.Name, at.Name, last.Name)
	}
	return err
}
