package maintenance

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"ringo/cluster/core/state"
	"ringo/internal/wait"
	"ringo/node/log"
	"ringo/node/vm"
)

// stopping stops the guests of one node: HA VMs by ascending priority, in step with the other nodes, and then
// local VMs by descending start order. Each stage gets an equal share of the time that is left.
type stopping struct {
	*Shutdown
	plan     *state.Shutdown
	together bool
	off      time.Time // when the machine has to be off
	left     int       // stages
	reported int
}

func (x *stopping) run(ctx context.Context) {
	x.Node.VMs.BeginStopping(!x.together)
	local, priorities := x.Node.VMs.LocalStages(), x.priorities()
	x.left = len(priorities) + max(len(local), 1)
	for i, p := range priorities {
		known, _ := x.Cluster.HAVMs()
		upTo := func(p int) func(*vm.VM) bool {
			return func(v *vm.VM) bool { return v.IsHA() && known[v.Name()].Priority <= p }
		}
		x.stage(ctx, upTo(p), func(ctx context.Context) {
			done := i + 1
			for done < len(priorities) && !slices.ContainsFunc(x.Node.VMs.List(), upTo(priorities[done])) {
				done++
			}
			x.keepStep(ctx, done, i+1)
		})
	}
	for _, which := range local {
		x.stage(ctx, which, func(context.Context) {})
	}
	// The VMs of others may write to this node's disks, or through it.
	x.stage(ctx, vm.AllVMs, func(ctx context.Context) { x.keepStep(ctx, len(priorities)+1, len(priorities)+1) })
}

// priorities returns the VM priorities for which the shutdown has stages. For a
// cluster shutdown they come from the plan, and otherwise from the HA VMs on
// this node.
func (x *stopping) priorities() (all []int) {
	if x.together {
		return x.plan.Priorities
	}
	for _, v := range x.Node.VMs.HAVMs() {
		if k := x.Cluster.Member.VM(v.Name()); k != nil {
			all = append(all, k.Priority)
		}
	}
	slices.Sort(all)
	return slices.Compact(all)
}

// stage stops the guests of one stage within its share of the time, and then calls after. It may overrun a little,
// because guests are powered off only when the share ends, but always leaves time for later stages.
func (x *stopping) stage(ctx context.Context, which vm.Stage, after func(context.Context)) {
	if ctx.Err() != nil {
		return
	}
	share := max(time.Until(x.off)-closeTime, 0) / time.Duration(max(x.left, 1))
	end, limit := time.Now().Add(share), x.off.Add(-closeTime/2)
	x.left--
	if x.left > 0 {
		limit = end.Add(min(share/2, closeTime/2))
	}
	ctx, cancel := context.WithDeadline(ctx, limit)
	defer cancel()
	x.Node.VMs.StopGuests(ctx, end, which)
	if x.together && !errors.Is(ctx.Err(), context.Canceled) {
		after(ctx)
	}
}

// keepStep reports that this node has finished done stages. It then waits until all nodes have finished awaited
// stages, or ctx ends.
func (x *stopping) keepStep(ctx context.Context, done, awaited int) {
	var behind []string
	for ok := true; ok; ok = wait.Sleep(ctx, 100*time.Millisecond) {
		if !x.Cluster.Leased() {
			continue
		}
		if done > x.reported && x.Cluster.Member.ReportStages(ctx, done) == nil {
			x.reported = done
		}
		plan, _ := x.Cluster.Member.Shutdown()
		if plan == nil {
			return
		}
		if behind = plan.Behind(awaited); len(behind) == 0 {
			return
		}
	}
	if len(behind) > 0 {
		x.Log.Logf(log.LevelWarn, "the shutdown goes on without waiting for %s", strings.Join(behind, ", "))
	}
}
