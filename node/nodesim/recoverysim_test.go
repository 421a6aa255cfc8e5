package nodesim

import (
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/internal/vmid"
)

const (
	recoverySteps = 6
	// firstSnapshot is taken before the faults, and reverted to after them.
	firstSnapshot = "first"
)

// rescuer is an administrator whose VMs have no HA, and who recovers them when their nodes seem lost.
type rescuer struct {
	*admin
	vms []*recoverableVM
}

// recoverableVM is a VM without HA whose disk is shared.
type recoverableVM struct {
	*guest
	snapshots *snapshots // its lock also keeps two renames apart
	// names are those that it may have. It has several after a rename that the cluster may not know.
	names []string
	// mayHaveTwin says that there was such a rename. A node does not delete a copy that it has changed.
	mayHaveTwin bool
	// kept are the snapshots that were taken without an error.
	kept []string
}

// runWithRecoveries loses the nodes of two VMs without HA, one on a cluster volume and one on a LUN.
func runWithRecoveries(w *world, seed uint64) {
	defer w.end()
	l := w.randomLayout()
	l.unlock = encryptionOf(seed)
	w.build(l)
	a := &rescuer{admin: &admin{world: w}}
	a.install()
	w.inTurn(a.disturb, a.recover, a.checkVMs, a.loseOne, a.recover, a.checkVMs, a.revert, a.awaitWhole)
}

func (a *rescuer) install() {
	onVolume, onLUN := a.poolGuest(mirroredVM, a.layout.copies()), a.newGuest(rawVM)
	onLUN.disk = v1.DefinedDisk{SAN: rawDisk}
	time.Sleep(time.Second) // until all nodes know the volume
	for _, g := range a.guests {
		m := pick(a.world, a.machines)
		created, err := m.api.VMs().Create(a.t.Context(), definition(g.name, g.disk))
		require.NoError(a.t, err)
		g.id, g.recoverable = vmid.ID(created.ID), true
		a.must(m, http.MethodPost, g.path()+"/start", nil)
		a.vms = append(a.vms, &recoverableVM{guest: g, snapshots: newSnapshots(g), names: []string{g.name}})
	}
	a.runGuests()
	time.Sleep(8 * time.Second)
	require.NoError(a.t, a.vms[0].snapshots.act(takeSnapshot, a.place(onVolume), firstSnapshot))
	a.vms[0].kept = []string{firstSnapshot}
}

func (a *rescuer) disturb() {
	for i := 0; i < recoverySteps && !a.failed.Load(); i++ {
		v := pick(a.world, a.vms)
		concerned := []*machine{a.home(v)}
		if a.rand.IntN(3) > 0 {
			concerned = a.act(v)
			time.Sleep(a.between(0, pick(a.world, []time.Duration{40 * time.Millisecond, 2 * time.Second})))
		}
		if a.rand.IntN(4) > 0 {
			a.loseAndRecover(v, pick(a.world, concerned))
		}
		for a.rand.IntN(3) == 0 {
			a.randomPoolFault(pick(a.world, a.machines))
		}
		time.Sleep(a.between(0, 20*time.Second))
		if a.rand.IntN(2) == 0 { // or the cluster would seldom have quorum
			a.work.Wait()
		}
	}
}

// home returns the machine on which the VM has started last, if it still runs there. Otherwise it returns any that has
// a copy, or any at all.
func (a *rescuer) home(v *recoverableVM) *machine {
	for _, i := range v.running() {
		if !v.isDeposed(i) {
			return i.on
		}
	}
	if all := v.copies(); len(all) > 0 {
		return pick(a.world, all).on
	}
	return pick(a.world, a.machines)
}

// act begins a random action, and returns the machines that it concerns.
func (a *rescuer) act(v *recoverableVM) []*machine {
	at := a.home(v)
	other, name := a.another(at), a.newName()
	switch a.rand.IntN(6) {
	case 0, 1:
		a.background(func() { _ = a.ask(at, http.MethodPost, v.path()+"/move", v1.Move{To: other.name}) })
		return []*machine{at, other}
	case 2, 3:
		a.background(v.snapshots.alone(func() { a.rename(v, at, name) }))
	case 4:
		a.background(func() { a.snapshot(v, at, name) })
	default:
		a.background(func() { _ = a.ask(at, http.MethodPost, v.path()+"/stop", nil) })
	}
	return []*machine{at}
}

func (a *rescuer) newName() string {
	a.count++
	return fmt.Sprint("n", a.count)
}

func (a *rescuer) rename(v *recoverableVM, at *machine, name string) {
	v.names = append(v.names, name)
	err := a.ask(at, http.MethodPost, v.path()+"/rename", v1.Rename{Name: name})
	if entry := at.entryOf(at, v.id); err == nil && entry != nil && entry.Name == name {
		v.names = []string{name}
	} else {
		v.mayHaveTwin = true
	}
}

func (a *rescuer) snapshot(v *recoverableVM, at *machine, name string) {
	// A snapshot is filed under the VM's name, so a recovery misses it if the cluster does not know that name yet.
	entry := at.entryOf(at, v.id)
	known := entry != nil && slices.ContainsFunc(v.copies(), func(c instance) bool { return c.on == at && c.vm.Name() == entry.Name })
	if a.ask(at, http.MethodPost, v.path()+"/snapshots", v1.NewSnapshot{Name: name, DisksOnly: true}) == nil && known {
		v.kept = append(v.kept, name)
	}
}

// entryOf returns a VM's entry in the inventory of a member, as the machine knows it; nil if there is none.
func (m *machine) entryOf(of *machine, id vmid.ID) (entry *state.LocalVM) {
	if b := m.up.Load(); b != nil {
		entry, _ = member.Read(b.member, func(view agent.View) *state.LocalVM { return view.Inventories[of.name][id] })
	}
	return entry
}

// outage is how long a node is lost. It may outlast the minute after which a node reclaims a VM.
func (a *rescuer) outage() time.Duration {
	return a.between(8*time.Second, pick(a.world, []time.Duration{40 * time.Second, 150 * time.Second}))
}

// loseAndRecover takes a machine away, and has one or two others recover the VM. It goes on with the last of those, if
// a fault has hit that.
func (a *rescuer) loseAndRecover(v *recoverableVM, lost *machine) {
	end := pick(a.world, []fault{a.powerLoss, a.powerLoss, a.cutOff, a.isolation, a.blackout})(lost)
	var returned atomic.Bool // end sleeps, and the fake clock would stand still for a waiter on a sync.Once
	returns := func() {
		if !returned.Swap(true) {
			end()
		}
	}
	a.inject(func(*machine) func() { return returns }, lost, a.outage())
	time.Sleep(a.between(0, 10*time.Second))
	if a.rand.IntN(6) == 0 { // the administrator does not know that the node is cut off
		name := a.newName()
		a.background(v.snapshots.alone(func() { a.rename(v, lost, name) }))
	}
	if a.rand.IntN(4) == 0 {
		a.beginRecovery(v, a.another(lost))
		time.Sleep(a.between(0, 5*latency))
	}
	for range 2 {
		to := a.another(lost)
		if !a.awaitTakeover(v, lost, a.beginRecovery(v, to)) {
			continue
		}
		time.Sleep(a.between(0, pick(a.world, []time.Duration{4 * latency, 40*latency + 2*a.layout.roundTrip})))
		switch a.rand.IntN(6) {
		case 0, 1:
			a.inject(pick(a.world, []fault{a.powerLoss, a.cutOff}), to, a.outage())
			time.Sleep(a.between(0, 10*time.Second))
			if a.rand.IntN(2) == 0 {
				continue
			}
		case 2:
			a.background(returns)
		}
		break
	}
	if a.rand.IntN(2) == 0 {
		a.startEverywhere(v, a.between(0, time.Minute))
	}
}

// beginRecovery asks a machine to recover a VM. over becomes true with the answer.
func (a *rescuer) beginRecovery(v *recoverableVM, to *machine) (over *atomic.Bool) {
	path := pick(a.world, []string{v.path(), "/v1/vms/" + pick(a.world, v.names)})
	request := v1.Recover{Start: a.rand.IntN(4) > 0}
	over = new(atomic.Bool)
	a.background(func() {
		defer over.Store(true)
		_ = a.ask(to, http.MethodPost, path+"/recover", request)
	})
	return over
}

// awaitTakeover waits for the commit that begins a takeover from a lost machine. It returns false if the request is over
// before.
func (a *rescuer) awaitTakeover(v *recoverableVM, lost *machine, over *atomic.Bool) bool {
	marks := func() (by []string) {
		for _, m := range a.machines {
			if entry := m.entryOf(lost, v.id); entry != nil && entry.Taken.By != "" {
				by = append(by, entry.Taken.By)
			}
		}
		return by
	}
	before := marks()
	for ; !over.Load(); time.Sleep(latency) {
		if slices.ContainsFunc(marks(), func(by string) bool { return !slices.Contains(before, by) }) {
			return true
		}
	}
	return false
}

// startEverywhere tries to start every copy of a VM, after a while.
func (a *rescuer) startEverywhere(v *recoverableVM, after time.Duration) {
	a.background(func() {
		time.Sleep(after)
		for _, c := range v.copies() {
			a.background(func() { _ = a.ask(c.on, http.MethodPost, v.path()+"/start", nil) })
		}
	})
}
