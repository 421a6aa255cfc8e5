package control

import (
	"context"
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
	*env
	plan     *state.Shutdown
	together bool
	end      time.Time
	left     int // stages
	reported int
}

func (x *stopping) run(ctx context.Context) {
	orders := x.node.VMs.RecordRunning()
	var priorities []int
	if x.together {
		priorities = x.plan.Priorities
	}
	x.left = len(priorities) + max(len(orders), 1)
	for i, p := range priorities {
		known, _ := x.haVMs()
		upTo := func(p int) func(*vm.VM) bool {
			return func(v *vm.VM) bool { return v.IsHA() && known[v.Name()].Priority <= p }
		}
		end := x.nextStage()
		x.node.VMs.StopGuests(ctx, end, upTo(p))
		done := i + 1
		for done < len(priorities) && !slices.ContainsFunc(x.node.VMs.List(), upTo(priorities[done])) {
			done++
		}
		x.keepStep(ctx, done, i+1, end)
	}
	for _, order := range orders {
		x.node.VMs.StopGuests(ctx, x.nextStage(), func(v *vm.VM) bool { return !v.IsHA() && v.Definition().StartOrder >= order })
	}
	// Without the cluster's shutdown, an HA VM that stopped now would count as turned off.
	x.node.VMs.StopGuests(ctx, x.end, func(v *vm.VM) bool { return x.together || !v.IsHA() })
	if x.together { // the VMs of others may write to this node's disks, or through it
		x.keepStep(ctx, len(priorities)+1, len(priorities)+1, x.end)
	}
}

func (x *stopping) nextStage() time.Time {
	x.left--
	return time.Now().Add(time.Until(x.end) / time.Duration(x.left+1))
}

// keepStep reports the stages that this node has done, and waits until all nodes have done some. It waits a
// little beyond end, when the others power their guests off.
func (x *stopping) keepStep(ctx context.Context, done, awaited int, end time.Time) {
	ctx, cancel := context.WithDeadline(ctx, end.Add(closeTime/2))
	defer cancel()
	var behind []string
	for ok := true; ok; ok = wait.Sleep(ctx, 100*time.Millisecond) {
		if !x.leased() {
			continue
		}
		if done > x.reported && x.member.ReportStages(ctx, done) == nil {
			x.reported = done
		}
		plan, _ := x.member.Shutdown()
		if plan == nil {
			return
		}
		if behind = plan.Behind(awaited); len(behind) == 0 {
			return
		}
	}
	if len(behind) > 0 {
		x.local.Log.Logf(log.LevelWarn, "the shutdown goes on without waiting for %s", strings.Join(behind, ", "))
	}
}
