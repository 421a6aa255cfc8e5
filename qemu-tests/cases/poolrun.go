package cases

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/testkit/tier"
)

const (
	poolName   = "shared"
	poolVolume = poolName + "/" + clusterVM
)

// poolRun is the course of a test case whose VM writes numbered blocks to a volume of a cluster pool.
type poolRun struct {
	ctx   context.Context
	nodes []*qt.Managed
	at    *qt.Managed // that runs the VM
	// flushed is the number of a block that the guest has flushed.
	flushed int
	// define changes the VM's definition, and may be nil.
	define func(*v1.Definition)
	// started checks more after each start of the guest, and may be nil.
	started func() error
}

// run makes the cluster, the pool and the VM, and takes the steps.
func (r *poolRun) run(luns []string, steps ...func(*poolRun) error) error {
	if err := gather(r.ctx, r.nodes); err != nil {
		return err
	}
	if err := r.begin(luns); err != nil {
		return err
	}
	return r.repeat(steps...)
}

// repeat takes the steps, in a soak many times, and then ends the run.
func (r *poolRun) repeat(steps ...func(*poolRun) error) error {
	for round := range tier.Pick(1, 1, 25) {
		for i, step := range steps {
			if err := step(r); err != nil {
				return fmt.Errorf("round %d, step %d: %w", round+1, i+1, err)
			}
		}
	}
	return r.finish()
}

// finish has the guest verify its disk and power off, and checks the pool.
func (r *poolRun) finish() error {
	if err := r.at.FinishGuest(r.ctx, clusterVM); err != nil {
		return err
	}
	if err := r.awaitReleased(poolVolume); err != nil {
		return err
	}
	return r.await(r.at)(r.at.Pools().Check(r.ctx, poolName, v1.PoolCheck{Data: true}))
}

// awaitReleased waits until no node owns a cluster volume.
func (r *poolRun) awaitReleased(volume string) error {
	return r.until(volume+" is released", func() bool {
		v, err := r.at.Volumes().Get(r.ctx, volume)
		return err == nil && v.Owner == ""
	})
}

// await returns a function that waits for a task of a node.
func (r *poolRun) await(n *qt.Managed) func(v1.Task, error) error {
	return func(t v1.Task, err error) error {
		if err != nil {
			return err
		}
		return n.Wait(r.ctx, t.ID, nil)
	}
}

// ringoctl runs commands at the VM's node. Spaces separate their arguments.
func (r *poolRun) ringoctl(commands ...string) error {
	for _, command := range commands {
		if err := r.runRingoctl(strings.Fields(command)...); err != nil {
			return err
		}
	}
	return nil
}

// runRingoctl runs one command at the VM's node, and fails unless it exits with 0.
func (r *poolRun) runRingoctl(args ...string) error {
	_, err := ringoctlAt(r.ctx, r.at, args...)
	return err
}

// ringoctlAt runs one command at a node, and returns its standard output. It fails unless the command exits with 0.
func ringoctlAt(ctx context.Context, n *qt.Managed, args ...string) ([]byte, error) {
	program, err := qt.FromRoot("build/ringoctl")
	if err != nil {
		return nil, err
	}
	all := append([]string{"--config", n.Keys, "--node", n.Name + "=" + n.Config.Address}, args...)
	var complaints strings.Builder
	c := exec.CommandContext(ctx, program, all...)
	c.Stderr = &complaints
	out, err := c.Output()
	if err != nil {
		return nil, fmt.Errorf("ringoctl %s: %w: %s%s", strings.Join(args, " "), err, out, &complaints)
	}
	return out, nil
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
	if len(n.Arrays) == 0 {
		volume = "main/" + clusterVM
	}
	if err := n.Volumes().Create(r.ctx, volume, 8<<20); err != nil {
		return err
	}
	vm := guestOn(clusterVM, v1.DefinedDisk{Volume: volume}, "durable")
	if r.define != nil {
		r.define(&vm)
	}
	if _, err := n.VMs().Create(r.ctx, vm); err != nil {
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
func (r *poolRun) moveDisk(n *qt.Managed) error {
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
	text, err := r.at.FindOutput(r.ctx, clusterVM, line+` \d+\.`)
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(guestNumber.FindString(text))
}

// resumed waits until the VM has started on one of some nodes, and has found all that it had flushed.
func (r *poolRun) resumed(nodes []*qt.Managed, not string) (err error) {
	if r.at, err = awaitRunning(r.ctx, nodes, clusterVM, not); err != nil {
		return err
	}
	found, err := r.number("RINGO-RESUMED")
	if err == nil && found < r.flushed {
		err = fmt.Errorf("the guest on %s has found block %d, and had flushed %d", r.at.Name, found, r.flushed)
	}
	if err == nil && r.started != nil {
		err = r.started()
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
		var last int
		if last, err = r.lastStep(); last > r.flushed { // the first may be from before the caller's step
			r.flushed, fresh = last, fresh+1
			if fresh == 1 {
				goal = last + slots
			}
		}
	}
	return err
}

// lastStep returns the number of the block that the guest has reported last.
func (r *poolRun) lastStep() (int, error) {
	text, err := r.at.FindOutput(r.ctx, clusterVM, `(?s).*RINGO-STEP \d+\.`)
	if err != nil {
		return 0, err
	}
	return lastStepIn(text)
}

// lastStepIn returns the number of the last step in a guest's output, which must have one.
func lastStepIn(text string) (int, error) {
	return strconv.Atoi(guestNumber.FindString(text[strings.LastIndex(text, "RINGO-STEP"):]))
}

func (r *poolRun) others() []*qt.Managed {
	return slices.DeleteFunc(slices.Clone(r.nodes), func(n *qt.Managed) bool { return n == r.at })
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

// revert takes a snapshot with memory, migrates, and goes back to it there.
func (r *poolRun) revert() error {
	if err := r.snapshot("before"); err != nil {
		return err
	}
	if err := r.migrate(); err != nil {
		return err
	}
	return r.revertTo("before")
}

func (r *poolRun) snapshot(name string) error {
	return r.await(r.at)(r.at.Snapshots().Take(r.ctx, clusterVM, v1.NewSnapshot{Name: name}))
}

// revertTo is revertRunning, and deletes the snapshot.
func (r *poolRun) revertTo(name string) error {
	if err := r.revertRunning(name); err != nil {
		return err
	}
	return r.at.Snapshots().Delete(r.ctx, clusterVM, name)
}

// revertRunning goes back to a snapshot with memory. The guest must then find its disk as its memory has it.
func (r *poolRun) revertRunning(name string) error {
	if err := r.await(r.at)(r.at.Snapshots().Revert(r.ctx, clusterVM, name)); err != nil {
		return err
	}
	// The console may still end with a line from before the revert.
	first, err := r.lastStep()
	for r.flushed = first; err == nil && r.flushed == first; time.Sleep(300 * time.Millisecond) {
		r.flushed, err = r.lastStep()
	}
	if err != nil {
		return err
	}
	return r.works()
}
