package qemutests

import (
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/internal/tier"
)

// poolCases are clusters whose VM writes numbered blocks to a mirrored volume of a cluster pool.
func poolCases(files map[string]Source, disks []string) []Case {
	base := nodesCluster(files, disks)
	base.SAN, base.Soak, base.Config = false, false, base.Config[:strings.Index(base.Config, "san:")]
	pool := func(name, about string, luns []string, steps ...func(*poolRun) error) Case {
		s := base
		s.Name, s.About = name, about
		s.Manage = func(ctx context.Context, nodes []*Managed) error {
			return (&poolRun{ctx: ctx, nodes: nodes}).run(luns, steps)
		}
		return s
	}
	type r = poolRun
	arrays := []string{"array1/1", "array2/1"}
	tgt := pool("nodes-pool", "a VM on a mirrored cluster volume migrates, is redirected, loses an array, and fails over from a node whose writes come late",
		arrays, (*r).migrate, (*r).redirect, (*r).loseArray, (*r).holdBack)
	tgt.Arrays, tgt.Soak = []string{Tgt, Tgt}, true
	lio := pool("nodes-pool-lio", "the same on LIO and tgt, with a snapshot",
		arrays, (*r).migrate, (*r).holdBack, (*r).loseArray, (*r).redirect, (*r).revert)
	lio.Arrays = []string{LIO, Tgt}
	local := pool("nodes-pool-disks", "the same on the nodes' own disks, into which its disk moves while it runs",
		[]string{"node1:nvme2n1", "node2:nvme2n1", "node3:nvme2n1"}, (*r).migrate, (*r).losePower, (*r).migrate, (*r).revert)
	local.Args = append(slices.Clip(local.Args), "-drive", "if=none,driver=null-co,size=256M,read-zeroes=on,snapshot=on,id=c", "-device", "nvme,drive=c,serial=cluster")
	return []Case{tgt, lio, local}
}

const (
	poolName   = "shared"
	poolVolume = poolName + "/" + clusterVM
)

// poolRun is the course of such a test case.
type poolRun struct {
	ctx   context.Context
	nodes []*Managed
	at    *Managed // that runs the VM
	// flushed is the number of a block that the guest has flushed.
	flushed int
}

func (r *poolRun) run(luns []string, steps []func(*poolRun) error) error {
	if err := gather(r.ctx, r.nodes); err != nil {
		return err
	}
	if err := r.begin(luns); err != nil {
		return err
	}
	for round := range tier.Pick(1, 1, 25) {
		for i, step := range steps {
			if err := step(r); err != nil {
				return fmt.Errorf("round %d, step %d: %w", round+1, i+1, err)
			}
		}
	}
	if err := r.at.finish(r.ctx, clusterVM); err != nil {
		return err
	}
	if err := r.until("the volume is released", func() bool {
		v, err := r.at.Volumes().Get(r.ctx, poolVolume)
		return err == nil && v.Owner == ""
	}); err != nil {
		return err
	}
	return r.await(r.at)(r.at.Pools().Check(r.ctx, poolName, v1.PoolCheck{Data: true}))
}

// await returns a function that waits for a task of a node.
func (r *poolRun) await(n *Managed) func(v1.Task, error) error {
	return func(t v1.Task, err error) error {
		if err != nil {
			return err
		}
		return n.Wait(r.ctx, t.ID, nil)
	}
}

func (r *poolRun) until(what string, done func() bool) error {
	for !done() {
		select {
		case <-r.ctx.Done():
			return fmt.Errorf("never: %s", what)
		case <-time.After(200 * time.Millisecond):
		}
	}
	return nil
}

// begin makes the pool and the VM. On nodes' disks the VM begins as a local one, on a volume of its node.
func (r *poolRun) begin(luns []string) error {
	n := r.nodes[0]
	if _, err := n.Pools().Create(r.ctx, v1.NewClusterPool{Name: poolName, LUNs: luns}); err != nil {
		return err
	}
	volume := poolVolume
	if len(n.arrays) == 0 {
		volume = "main/" + clusterVM
	}
	if err := n.Volumes().Create(r.ctx, volume, 8<<20); err != nil {
		return err
	}
	if _, err := n.VMs().Create(r.ctx, guestOn(clusterVM, v1.DefinedDisk{Volume: volume}, "durable")); err != nil {
		return err
	}
	if volume != poolVolume {
		if err := r.moveDisk(n); err != nil {
			return err
		}
	}
	if err := n.VMs().Protect(r.ctx, clusterVM, client.Any, v1.Protect{}); err != nil {
		return err
	}
	if _, err := n.VMs().Act(r.ctx, clusterVM, client.Any, v1.ActionStart); err != nil {
		return err
	}
	return r.resumed(r.nodes, "")
}

// moveDisk starts a local VM, moves its disk into the cluster pool, and cuts its power.
func (r *poolRun) moveDisk(n *Managed) error {
	if _, err := n.VMs().Act(r.ctx, clusterVM, client.Any, v1.ActionStart); err != nil {
		return err
	}
	if err := r.resumed(r.nodes, ""); err != nil {
		return err
	}
	if err := r.await(n)(n.VMs().MoveDisk(r.ctx, clusterVM, client.Any, 0, v1.DiskMove{Volume: poolVolume, DeleteSource: true})); err != nil {
		return err
	}
	if err := r.works(); err != nil {
		return err
	}
	_, err := n.VMs().Act(r.ctx, clusterVM, client.Any, v1.ActionStop)
	return err
}

var guestNumber = regexp.MustCompile(`\d+`)

// number waits for a line of the guest that ends with a number.
func (r *poolRun) number(line string) (int, error) {
	text, err := r.at.find(r.ctx, clusterVM, line+` \d+\.`)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(guestNumber.FindString(text))
}

// resumed waits until the VM has started on one of some nodes, and has found all that it had flushed.
func (r *poolRun) resumed(nodes []*Managed, not string) (err error) {
	if r.at, err = whereabouts(r.ctx, nodes, clusterVM, not); err != nil {
		return err
	}
	found, err := r.number("RINGO-RESUMED")
	if err == nil && found < r.flushed {
		err = fmt.Errorf("the guest on %s has found block %d, and had flushed %d", r.at.Name, found, r.flushed)
	}
	if err != nil {
		return err
	}
	r.flushed = found
	return r.works()
}

// works waits until the guest has checked and rewritten its whole disk since the last time.
func (r *poolRun) works() error {
	const slots = 16 // of the guest's check
	var err error
	goal := r.flushed + slots
	for fresh := 0; err == nil && (fresh < 2 || r.flushed < goal); time.Sleep(300 * time.Millisecond) {
		var text string
		if text, err = r.at.find(r.ctx, clusterVM, `(?s).*RINGO-STEP \d+\.`); err == nil {
			last, _ := strconv.Atoi(guestNumber.FindString(text[strings.LastIndex(text, "RINGO-STEP"):]))
			if last > r.flushed { // the first may be from before the caller's step
				if r.flushed, fresh = last, fresh+1; fresh == 1 {
					goal = last + slots
				}
			}
		}
	}
	return err
}

func (r *poolRun) others() []*Managed {
	return slices.DeleteFunc(slices.Clone(r.nodes), func(n *Managed) bool { return n == r.at })
}

func (r *poolRun) migrate() (err error) {
	if r.at, err = migrate(r.ctx, r.nodes, r.at, clusterVM); err != nil {
		return err
	}
	return r.works()
}

// routed waits until all routes of the VM's node have a state.
func (r *poolRun) routed(state string) error {
	return r.until("all routes of "+r.at.Name+" are "+state, func() bool {
		p, err := r.at.Pools().Get(r.ctx, poolName)
		return err == nil && !slices.ContainsFunc(p.LUNs, func(l v1.PoolLUN) bool {
			return slices.ContainsFunc(l.Routes, func(x v1.Route) bool { return x.Node == r.at.Name && x.State != state })
		})
	})
}

// copies waits until the volume has so many current copies, and the guest works.
func (r *poolRun) copies(n int) error {
	err := r.until(fmt.Sprint("the volume has ", n, " current copies"), func() bool {
		v, err := r.at.Volumes().Get(r.ctx, poolVolume)
		return err == nil && v.CurrentCopies == n
	})
	if err != nil {
		return err
	}
	return r.works()
}

// redirect cuts the node's storage link for a while. What it has sent by then arrives afterwards.
func (r *poolRun) redirect() error {
	for _, state := range []string{v1.RouteRedirected, v1.RouteDirect} {
		r.at.cutStorage(state == v1.RouteRedirected)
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
		if err := r.at.arrays[0].setPower(on); err != nil {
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
	last.cutStorage(true)
	last.lan.Pull(last.number, true)
	if err := r.resumed(r.others(), last.Name); err != nil {
		return err
	}
	last.cutStorage(false)
	if err := r.works(); err != nil {
		return err
	}
	last.lan.Pull(last.number, false)
	if err := r.until(last.Name+" has discarded its VM", func() bool {
		all, err := client.Get[[]v1.VM](r.ctx, last.Client, "/v1/vms")
		return err == nil && len(all) == 0
	}); err != nil {
		return err
	}
	return r.copies(2)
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
	last := r.at
	if err := last.tell("system_reset", "stop"); err != nil {
		return err
	}
	if err := r.resumed(r.others(), last.Name); err != nil {
		return err
	}
	if err := r.copies(1); err != nil {
		return err
	}
	if err := last.tell("cont"); err != nil {
		return err
	}
	return r.copies(2)
}

// revert takes a snapshot with memory, migrates, and goes back to it there. The guest then finds its disk
// as its memory has it.
func (r *poolRun) revert() error {
	const path = "/v1/vms/" + clusterVM + "/snapshots"
	post := func(path string, body any) error {
		var t v1.Task
		err := r.at.Do(r.ctx, http.MethodPost, path, client.Any, body, &t)
		return r.await(r.at)(t, err)
	}
	if err := post(path, v1.NewSnapshot{Name: "before"}); err != nil {
		return err
	}
	if err := r.migrate(); err != nil {
		return err
	}
	if err := post(path+"/before/revert", nil); err != nil {
		return err
	}
	if err := r.works(); err != nil {
		return err
	}
	return r.at.Do(r.ctx, http.MethodDelete, path+"/before", client.Any, nil, nil)
}
