package nodesim

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringo/api/errcode/remedy"
	"ringo/api/v1"
	"ringo/node/health"
	"ringo/node/snapshot"
)

// These are the phases of a seed with recoveries that follow its faults.

func (a *rescuer) checkVMs() {
	for _, v := range a.vms {
		if home := a.awaitOneCopy(v); home != nil {
			a.deleteTwins(v)
			a.checkLabels(v, home)
			a.mustRun(v, home)
		}
	}
}

// awaitOneCopy waits until exactly one copy of a VM can run, and returns its machine.
func (a *rescuer) awaitOneCopy(v *recoverableVM) *machine {
	for end := time.Now().Add(recoveryTime); !a.failed.Load(); time.Sleep(5 * time.Second) {
		var homes, twins []string
		for _, c := range v.copies() {
			if c.vm.IsTwin() {
				twins = append(twins, c.on.name)
			} else {
				homes = append(homes, c.on.name)
			}
		}
		if len(homes) == 1 && (len(twins) == 0 || v.mayHaveTwin) && a.isReported(v, a.machine(homes[0])) {
			return a.machine(homes[0])
		}
		if time.Now().After(end) {
			a.failf("%s can run on %v, and has twins on %v, %v after the last fault", v.name, homes, twins, recoveryTime)
		}
	}
	return nil
}

// isReported reports whether the cluster has the VM in the inventory of its home, and could not recover it from any other.
func (a *rescuer) isReported(v *recoverableVM, home *machine) bool {
	for _, m := range a.machines {
		entry := home.entryOf(m, v.id)
		if stands := entry != nil && !entry.Taken.Done; stands != (m == home) {
			return false
		}
	}
	return true
}

// deleteTwins deletes the copies that were changed while their nodes were cut off, as their alerts advise.
func (a *rescuer) deleteTwins(v *recoverableVM) {
	time.Sleep(silenceTime) // a node first deletes the copies that it has not changed
	for _, c := range v.copies() {
		switch {
		case !c.vm.IsTwin():
		case c.runs():
			a.failf("the twin of %s runs on %s", v.name, c.on.name)
		case !c.on.hasProblem(health.Twin):
			a.failf("%s has a twin of %s, and no alert", c.on.name, v.name)
		default:
			_ = a.ask(c.on, http.MethodPost, v.path()+"/stop", nil) // it may be off already
			if a.ask(c.on, http.MethodPost, v.path()+"/start", nil) == nil {
				a.failf("the twin of %s starts on %s", v.name, c.on.name)
			}
			a.mustSucceed(a.ask(c.on, http.MethodDelete, v.path(), nil))
		}
	}
	v.mayHaveTwin = false
}

// checkLabels requires that a VM has its name and its snapshots, and that any member finds it by that name.
func (a *rescuer) checkLabels(v *recoverableVM, home *machine) {
	name := home.entryOf(home, v.id).Name
	if !slices.Contains(v.names, name) {
		a.failf("%s has the name %s, and not one of %v", v.name, name, v.names)
	}
	v.names = []string{name}
	found, err := pick(a.world, a.machines).api.VMs().Get(a.t.Context(), name)
	if err != nil || found.ID != string(v.id) {
		a.failf("%s has the ID %s, and its name %s leads to %q: %v", v.name, v.id, name, found.ID, err)
	}
	all, err := home.up.Load().node.Snapshots.List(name)
	for _, kept := range v.kept {
		if !slices.ContainsFunc(all, func(s snapshot.Snapshot) bool { return s.Name == kept && s.Problem == "" }) {
			a.failf("%s has lost its snapshot %s: %v, %+v", v.name, kept, err, all)
		}
	}
}

// mustRun requires that the guest writes. A VM that an unfinished recovery has fenced needs a restart for that.
func (a *rescuer) mustRun(v *recoverableVM, home *machine) {
	before := v.writes()
	time.Sleep(3 * writeEvery)
	if v.writes() == before {
		_ = a.ask(home, http.MethodPost, v.path()+"/stop", nil) // it may be off already
		a.mustSucceed(a.start(v, home))
	}
	a.mustWrite(lossTime, v.guest)
}

// start starts a VM. Its LUN may still be reserved for a node that has recovered it and has not run it since, in which
// case the administrator releases the LUN, as the error advises.
func (a *rescuer) start(v *recoverableVM, home *machine) error {
	err := a.ask(home, http.MethodPost, v.path()+"/start", nil)
	if e, ok := errors.AsType[*v1.Error](err); !ok || e.Remedy != remedy.ReleaseUnusedLUN.For(rawDisk) {
		return err
	}
	a.mustSucceed(a.ask(home, http.MethodPost, "/v1/disks/release", v1.ReleaseLUN{LUN: rawDisk}))
	return a.ask(home, http.MethodPost, v.path()+"/start", nil)
}

func (a *rescuer) mustSucceed(err error) {
	if err != nil {
		a.failf("without a new fault: %v", err)
	}
}

// loseOne takes the node of a VM away while all else is well. Its recovery has to succeed.
func (a *rescuer) loseOne() {
	a.awaitWhole()
	v := pick(a.world, a.vms)
	lost := a.home(v)
	faults := []fault{a.powerLoss}
	if len(a.machines) > 2 { // of two nodes, either may keep the quorum
		faults = append(faults, a.isolation)
	}
	defer pick(a.world, faults)(lost)()
	time.Sleep(lossTime)
	path := fmt.Sprintf("/v1/vms/%s/recover", v.names[0])
	a.mustSucceed(a.ask(a.another(lost), http.MethodPost, path, v1.Recover{Start: true}))
	a.mustWrite(failoverTime, v.guest)
}

// revert requires that the first snapshot still has its data.
func (a *rescuer) revert() {
	v := a.vms[0]
	a.mustSucceed(v.snapshots.act(revertSnapshot, a.home(v), firstSnapshot))
	a.mustWrite(failoverTime, v.guest)
}
