package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"time"

	"ringo/hv"
	"ringo/nucleus"
)

// nestedSteps maps the names of the steps to their functions. Each step leaves
// the VM running.
var nestedSteps = map[string]func(*nestedRun) error{
	"pause":     (*nestedRun).pause,
	"revert":    (*nestedRun).revert,
	"pre-copy":  func(n *nestedRun) error { return n.migrate(false) },
	"post-copy": func(n *nestedRun) error { return n.migrate(true) },
	"evict":     (*nestedRun).evict,
	"cap":       (*nestedRun).checkCap,
	"lease":     (*nestedRun).lease,
}

func (n *nestedRun) pause() error {
	for range 10 {
		time.Sleep(n.upTo(300 * time.Microsecond))
		took, err := pauseOnce(n.vm)
		if err != nil {
			return err
		}
		if took > 5*time.Millisecond {
			return fmt.Errorf("it took %v", took)
		}
	}
	return nil
}

// revert takes a snapshot with memory, lets the guest go on, and returns to the snapshot.
func (n *nestedRun) revert() error {
	var saved bytes.Buffer
	saved.Grow(int(n.vm.Stats().Memory))
	if err := errors.Join(n.vm.Pause(context.Background()), n.vm.Save(&saved, hv.SaveOptions{Memory: true})); err != nil {
		return err
	}
	then := n.output()
	if err := errors.Join(n.vm.Resume(), n.progress(stallLimit), n.vm.Stop()); err != nil {
		return err
	}
	n.mu.Lock()
	n.out = then
	n.mu.Unlock()
	return errors.Join(n.vm.Restore(&saved), n.vm.Resume())
}

// migrate moves the guest to a new VM. The guest rewrites its memory after each
// round of copying.
func (n *nestedRun) migrate(postCopy bool) error {
	from := n.vm
	defer from.Close()
	to, err := n.newVM()
	if err != nil {
		return err
	}
	d, err := from.StartMigration(nil)
	if err != nil {
		return err
	}
	a, err := to.ReceiveMigration()
	if err != nil {
		return err
	}
	round := func() error {
		_, err := d.Copy(a)
		return err
	}
	if err := errors.Join(round(), n.progress(stallLimit), round(), n.progress(stallLimit)); err != nil {
		return err
	}
	var rest *hv.Remainder
	if postCopy {
		rest = d.StartPostCopy()
	}
	if err := errors.Join(d.Freeze(context.Background()), round()); err != nil {
		return err
	}
	state, err := d.State()
	var missing *hv.Missing
	if err == nil && postCopy {
		missing, err = a.StartPostCopy(rest.Ranges())
	}
	if err == nil {
		err = a.State(state)
	}
	if err == nil {
		n.vm, err = to, a.Activate(true)
	}
	if err == nil && postCopy {
		err = n.fetch(rest, missing)
	}
	return errors.Join(err, d.Commit("the target"))
}

// fetch does the post-copy. Until the guest has made progress, it supplies only
// the pages that the VM waits for. Then it supplies all the rest.
func (n *nestedRun) fetch(from *hv.Remainder, to *hv.Missing) error {
	const batch = 1 << 20
	defer from.Close()
	defer to.Finish()
	progressed, buffer, next := make(chan error, 1), make([]byte, batch), to.Wanted
	go func() { progressed <- n.progress(stallLimit) }()
	for onDemand := true; onDemand || to.Left() > 0; {
		ranges := next(batch)
		for _, r := range ranges {
			if err := errors.Join(from.ReadAt(buffer[:r.Size], r.GPA), to.Supply(r.GPA, buffer[:r.Size])); err != nil {
				return err
			}
		}
		if len(ranges) > 0 || !onDemand {
			continue
		}
		select {
		case <-to.Demand():
		case err := <-progressed:
			if err != nil {
				return err
			}
			onDemand, next = false, to.Next
		}
	}
	return nil
}

// checkCap sets a CPU cap, and checks that the machine's work for both levels
// together stays within it.
func (n *nestedRun) checkCap() error {
	const percent = 10
	cpus := hv.CPUs{Count: n.config.VCPUs, Weight: 100, CapPercent: percent}
	if err := n.vm.SetCPUs(cpus); err != nil {
		return err
	}
	idle, start := idleTicks(), nucleus.TSC()
	time.Sleep(499 * time.Millisecond) // ends before the next period of the cap
	used := 100 * (float64(nucleus.CPUs()) - float64(idleTicks()-idle)/float64(nucleus.TSC()-start))
	fmt.Printf("  with cpu-cap %d, the machine is %.1f %% busy\n", percent, used)
	if used < 0.7*percent || used > 1.2*percent {
		return errors.New("the cap is not met")
	}
	cpus.CapPercent = 0
	return n.vm.SetCPUs(cpus)
}

// lease lets a lease expire, and renews it.
func (n *nestedRun) lease() error {
	end := time.Now().Add(time.Millisecond + n.upTo(10*time.Millisecond))
	n.vm.Lease(end)
	select {
	case r := <-n.ended:
		late := time.Since(end)
		fmt.Printf("  paused %v after the end of its lease\n", late)
		if r.Cause != hv.CauseDeadline || late.Abs() > 2*time.Millisecond {
			return fmt.Errorf("%v late: %v", late, r)
		}
	case <-time.After(stallLimit):
		return errors.New("the VM outlives its lease")
	}
	n.vm.Lease(time.Time{})
	return n.vm.Resume()
}
