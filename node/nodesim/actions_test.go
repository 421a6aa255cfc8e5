package nodesim

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"ringo/api/v1"
	"ringo/storage/medium/mediumtest"
)

// updateTime is how long the administrator waits for a rolling update.
const updateTime = 8 * time.Minute

// admin is the administrator. Requests may fail in any way while there are faults.
type admin struct {
	*world
	ownSnapshots *snapshots
	// ownHome is where the own VM is, and ownSnapshots guards it. It is nil after a migration that may
	// have left the VM anywhere, or on a stateless node.
	ownHome *machine
	count   int
}

func (w *world) newAdmin() *admin {
	return &admin{world: w, ownSnapshots: newSnapshots(w.own), ownHome: w.machines[len(w.machines)-1]}
}

// place is the machine on which a VM runs; any if there is none.
func (a *admin) place(g *guest) *machine {
	any := pick(a.world, a.machines)
	if all := g.running(); len(all) > 0 {
		return all[0].on
	}
	return any
}

// movable are the guests that the administrator has tried to protect.
func (a *admin) movable() []*guest { return a.guests[:len(a.guests)-1] }

// act begins a random action, and gives the machines that it concerns.
func (a *admin) act() []*machine {
	g, other := pick(a.world, a.movable()), pick(a.world, a.machines)
	at, path := a.place(g), "/v1/vms/"+g.name
	do := func(m *machine, path string, body any) { _ = a.ask(m, http.MethodPost, path, body) }
	pause := a.between(time.Millisecond, 5*time.Second)
	a.count++
	var action func()
	switch a.rand.IntN(14) {
	case 0, 1, 2, 3:
		action = func() { do(at, path+"/move", v1.Move{To: other.name}) }
	case 4, 5: // so slowly that the guest writes during the copy
		action = func() { do(at, path+"/move", v1.Move{To: other.name, Limit: slowCopy}) }
	case 6:
		action = func() {
			do(other, path+"/stop", nil)
			time.Sleep(pause)
			do(other, path+"/start", nil)
		}
	case 7:
		action = func() {
			do(at, "/v1/cluster/drain", v1.Drain{})
			time.Sleep(pause)
			do(at, "/v1/cluster/resume", nil)
		}
	case 8:
		action = func() { do(at, "/v1/node/restart?force=true", nil) }
		if a.rand.IntN(8) == 0 {
			action = func() { _ = a.update(other) }
		}
	case 9:
		edited := fmt.Sprint("edit=", a.count)
		action = func() { a.edit(other, g, edited) }
	case 10: // a mistake: a second VM on a LUN that is in use
		name := fmt.Sprint("twin", a.count)
		action = func() { a.twin(other, name) }
	default:
		at = a.place(a.own)
		action = a.actOnOwn(at, other)
	}
	a.background(action)
	return []*machine{at, other}
}

func (a *admin) edit(m *machine, g *guest, cmdline string) {
	d := g.definition()
	d.Cmdline = cmdline
	switch g.name {
	case movingVM: // nobody knows for sure where its disk is
		return
	case disklessVM:
		d.Disks = nil
	}
	_ = a.ask(m, http.MethodPut, "/v1/vms/"+g.name, d)
}

// update puts a new image on all nodes, one after the other.
func (a *admin) update(through *machine) error {
	ctx, cancel := context.WithTimeout(context.Background(), updateTime)
	defer cancel()
	a.logf("%s is asked to update the cluster", through.name)
	err := through.api.UpdateCluster(ctx, mediumtest.Image(1, 4096), a.logf)
	a.logf("the update ends: %v", err)
	return err
}

// twin tries to protect and start a VM on the LUN of the VM with the image, or on the mirrored volume.
func (a *admin) twin(m *machine, name string) {
	d := v1.Definition{Name: name, Memory: 2 * mib, Kernel: "talk", Disks: []v1.DefinedDisk{{SAN: a.image.disk.SAN, Volume: a.image.disk.Volume}}}
	if a.ask(m, http.MethodPost, "/v1/vms", d) == nil && a.ask(m, http.MethodPost, "/v1/vms/"+name+"/protect", v1.Protect{}) == nil {
		_ = a.ask(m, http.MethodPost, "/v1/vms/"+name+"/start", nil)
	}
}

// actOnOwn chooses an action on the own VM.
func (a *admin) actOnOwn(at, other *machine) func() {
	kind, name := a.rand.IntN(4), fmt.Sprint("s", a.rand.IntN(2))
	return a.ownSnapshots.alone(func() {
		switch {
		case kind != 0:
			a.ownSnapshots.act(kind, at, name)
		case at != other:
			a.ownHome = other
			if a.ask(at, http.MethodPost, "/v1/vms/"+ownVM+"/move", v1.Move{To: other.address.String()}) != nil || other.stateless() {
				a.ownHome = nil
			}
		}
	})
}

// maintain does what an administrator does only while all is well. It must succeed, and the
// guests must write afterwards.
func (a *admin) maintain() {
	m, other := pick(a.world, a.machines), pick(a.world, a.machines)
	must := func(m *machine, path string, body any) {
		if err := a.ask(m, http.MethodPost, path, body); err != nil {
			a.failf("without a fault: %v", err)
		}
	}
	switch a.rand.IntN(4) {
	case 0: // a protected VM is a node's own for a while
		path := "/v1/vms/" + a.image.name
		must(other, path+"/stop", nil)
		time.Sleep(2 * time.Second)
		must(m, path+"/unprotect", nil)
		must(m, path+"/start", nil)
		a.mustWrite(5*time.Second+100*a.layout.roundTrip, a.image)
		must(m, path+"/stop", nil)
		must(m, path+"/protect", v1.Protect{})
		must(m, path+"/start", nil)
	case 1:
		if m != other && a.layout.kind != ownDisks {
			// The VMs of its bundle cannot leave a node without node.state, and a drain gives it no local VM.
			must(m, "/v1/cluster/drain", v1.Drain{HAOnly: m.stateless() || len(a.machines) == 2 && other.stateless()})
			must(m, "/v1/cluster/leave", v1.LeaveCluster{})
			a.mustWrite(30*time.Second, a.protected()...)
			must(m, "/v1/cluster/join", v1.JoinCluster{Member: other.address.String()})
		}
	case 2:
		_ = a.ask(m, http.MethodPut, "/v1/cluster/tie-break", v1.TieBreak{Unit: "spare/1"}) // it may be refused
	case 3:
		if a.rand.IntN(8) == 0 {
			if err := a.update(m); err != nil && a.layout.kind != ownDisks { // see poolAdmin.maintain
				a.failf("without a fault: %v", err)
			}
		}
	}
}
