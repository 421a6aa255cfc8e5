package imports

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/imports/vmsource"
	"ringo/control/task"
	"ringo/control/user/users"
)

const defaultShutdownTimeout = 10 * time.Minute

// job holds the state of one import.
type job struct {
	*Manager
	user    users.User
	request v1.NewImport
	source  *source
	plan    *plan
	task    *task.Task

	done, total uint64   // bytes, in the current pass
	askedOff    bool     // the guest was asked to shut down
	result      []string // the lines of the task's result
}

// replan reads the source again and updates the plan. It fails if the VM cannot be imported.
func (j *job) replan(ctx context.Context, prepare vmsource.Prepare) (err error) {
	p, err := j.Manager.plan(ctx, j.source, j.request, prepare)
	if err != nil {
		return err
	}
	if j.plan != nil && p.Name != j.plan.Name {
		return errors.New("the VM was renamed")
	}
	j.plan = p
	return p.checkFeasible(j.request.Choices.Start)
}

func (j *job) run(ctx context.Context) error {
	err := j.replan(ctx, vmsource.Chains)
	switch {
	case err != nil:
	case j.plan.vm.Running && j.request.Warm:
		err = j.runWarm(ctx)
	default:
		err = j.runCold(ctx)
	}
	if err != nil && j.askedOff {
		j.result = append(j.result, "the guest on vSphere was asked to shut down, and is not started again")
	}
	j.task.SetResult(j.result...)
	if err != nil && len(j.result) > 0 {
		e := fault.Describe("", withErrorCode(err))
		e.Found += "; " + strings.Join(j.result, "; ")
		return e
	}
	return withErrorCode(err)
}

// setStep sets the task's current step, without a progress total.
func (j *job) setStep(format string, args ...any) { j.beginPass(0, format, args...) }

// beginPass sets the task's current step, and restarts its progress with a new total.
func (j *job) beginPass(total uint64, format string, args ...any) {
	j.done, j.total = 0, total
	j.task.SetStep(fmt.Sprintf(format, args...), total)
}

func (j *job) advance(n uint64) {
	j.done += n
	j.task.Progress(min(j.done, j.total), j.total)
}

func (j *job) shutDown(ctx context.Context) error {
	j.setStep("shutting the guest down")
	j.askedOff = true
	return j.source.server.ShutDown(ctx, cmp.Or(time.Duration(j.request.ShutdownTimeout)*time.Second, defaultShutdownTimeout))
}

func (j *job) runCold(ctx context.Context) error {
	if j.plan.vm.Running {
		if err := j.shutDown(ctx); err != nil {
			return err
		}
		if err := j.replan(ctx, vmsource.Chains); err != nil {
			return err
		} else if j.plan.vm.Running {
			return errors.New("it was started again")
		}
	}
	err := j.makeVolumes(ctx, "copying the disks", func([]*volume) error {
		j.source.CloseFiles()
		now, err := vmsource.Load(ctx, j.source.Source, vmsource.Headers, j.request.Skip)
		if err != nil {
			return err
		}
		return j.plan.vm.CheckSame(now)
	})
	if err != nil {
		return err
	}
	return j.define(ctx)
}

// define creates the VM from the finished volumes, and starts it if the user asked for that. If the VM cannot be
// created, define deletes the volumes.
func (j *job) define(ctx context.Context) error {
	name := j.plan.Name
	d, err := j.Editor.Define(v1.NewDefinition{Text: string(j.plan.Definition), Force: true})
	if _, absent := j.Editor.Node.VMs.Identity(name); err != nil && d.Name != "" && absent == nil { // the VM was stored despite the error, so keep its volumes
		return err
	} else if err != nil {
		var volumes []string
		for _, v := range j.plan.Volumes {
			volumes = append(volumes, v.Volume)
		}
		return errors.Join(err, j.Editor.Discard(volumes))
	}
	j.storeNVRAM()
	switch {
	case j.request.Choices.Start:
		if _, err = j.Power.Act(context.WithoutCancel(ctx), j.user, name, v1.ActionStart, nil); err != nil {
			j.result = append(j.result, name+" is imported, but has not started")
			return fault.Describe("", err)
		}
		j.result = append(j.result, name+": imported and started")
	case len(j.plan.cannotStart) > 0:
		j.result = append(j.result, fmt.Sprintf("%s: imported; change it with: ringoctl vm edit %[1]s", name))
	default:
		j.result = append(j.result, fmt.Sprintf("%s: imported; start it with: ringoctl vm start %[1]s", name))
	}
	return nil
}
