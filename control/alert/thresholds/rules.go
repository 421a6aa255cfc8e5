package thresholds

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/fault"
	"ringo/control/node/load"
	"ringo/control/replicated"
	"ringo/internal/limits"
	"ringo/internal/release"
	"ringo/node"
	"ringo/node/health"
)

const (
	maxRules      = 50
	defaultWindow = 5 * time.Minute
)

// Rules holds the alert rules of a cluster, or of a single node. It is safe for concurrent use.
type Rules struct {
	Node    *node.Node
	Table   replicated.Table
	Meter   *load.Meter
	Pools   func() []v1.Pool
	Machine v1.Machine
}

// List returns the rules, sorted by name.
func (r *Rules) List() (all []v1.AlertRule) {
	for _, name := range slices.Sorted(maps.Keys(r.Table.All())) {
		if x, ok := replicated.Decode[v1.AlertRule](r.Table, name); ok {
			all = append(all, x)
		}
	}
	return all
}

// Put adds a rule, or replaces the rule with the same name.
func (r *Rules) Put(ctx context.Context, name string, x v1.AlertRule) (v1.Applied, error) {
	x.Name = name
	if x.Severity == "" {
		x.Severity = string(health.Warning)
	}
	if x.For == 0 && x.Pool == 0 {
		x.For = int(defaultWindow / time.Second)
	}
	if err := r.check(x); err != nil {
		return v1.Applied{}, err
	}
	text, _ := json.Marshal(x) // it cannot fail
	warnings, err := r.Table.Set(context.WithoutCancel(ctx), name, text)
	return v1.Applied{Warnings: warnings}, err
}

func (r *Rules) check(x v1.AlertRule) error {
	given := 0
	for _, limit := range []float64{x.CPU, x.Memory, x.Latency, x.Pool} {
		if limit != 0 {
			given++
		}
	}
	_, exists := r.Table.Get(x.Name)
	switch {
	case !bundle.IsName(x.Name):
		return fault.Field("name", "found %s, expected letters, digits and hyphens", limits.Quote(x.Name))
	case given != 1:
		return errcode.Invalid.Errorf("a rule has exactly one of cpu, memory, latency and pool")
	case x.Pool != 0 && (x.For != 0 || x.Nodes || x.Tag != ""):
		return fault.Field("pool", "it takes none of for, nodes and tag")
	case x.Nodes && x.Tag != "":
		return fault.Field("tag", "it selects VMs, and the rule is for nodes")
	case x.Memory != 0 && !x.Nodes:
		return fault.Field("memory", "it needs nodes: a node does not know how much of its memory a guest needs")
	case x.Tag != "" && !bundle.IsName(x.Tag):
		return fault.Field("tag", "found %s, expected a tag", limits.Quote(x.Tag))
	case !exists && len(r.Table.All()) >= maxRules:
		return errcode.Conflict.New(fmt.Sprintf("there are %d rules already", maxRules), "delete some")
	}
	return r.Node.Level().Require(release.Level04, "an alert rule")
}

// Delete removes a rule. Its alerts are cleared.
func (r *Rules) Delete(ctx context.Context, name string) (v1.Applied, error) {
	if _, ok := r.Table.Get(name); !ok {
		return v1.Applied{}, errcode.NotFound.Suggest("there is no rule "+limits.Quote(name), remedy.ListAlertRules)
	}
	return v1.Applied{Warnings: r.Table.Delete(context.WithoutCancel(ctx), name)}, nil
}

// Problems returns a problem for each VM, pool or node that exceeds a rule, as seen from this node.
func (r *Rules) Problems() (all []health.Problem) {
	for _, x := range r.List() {
		add := func(object, text string, cluster bool) {
			if text != "" {
				all = append(all, health.Problem{
					Kind: health.Threshold, Object: object + " rule " + x.Name, Severity: health.Severity(x.Severity), Cluster: cluster,
					Text: fmt.Sprintf("the %s %s (rule %s)", object, text, x.Name),
				})
			}
		}
		switch {
		case x.Pool != 0:
			for _, p := range r.Pools() {
				if p.Size > 0 && p.Problem == "" && 100*float64(p.Size-p.Free) > x.Pool*float64(p.Size) {
					add("pool "+p.Name, fmt.Sprintf("is more than %g %% full", x.Pool), p.Cluster)
				}
			}
		case x.Nodes:
			add("node "+r.Node.Config.Node().Name, r.excess(x, "", r.Machine.GuestCPUs), false)
		default:
			for _, v := range r.Node.VMs.List() {
				d := v.Definition()
				if x.Tag == "" || slices.Contains(v.Latest().Tags, x.Tag) {
					add("vm "+d.Name, r.excess(x, d.Name, d.VCPUs), false)
				}
			}
		}
	}
	return all
}

// excess describes how a VM has exceeded a rule, or returns "" if it has not. The VM name "" selects the node.
func (r *Rules) excess(x v1.AlertRule, vm string, cpus int) string {
	window := time.Duration(x.For) * time.Second
	mean, ok := r.Meter.Mean(vm, window)
	switch {
	case !ok:
	case x.CPU != 0 && mean.CPU > x.CPU*float64(max(cpus, 1)):
		return fmt.Sprintf("has used more than %g %% of its CPUs for %v", x.CPU, window)
	case x.Latency != 0 && mean.Latency*1000 > x.Latency:
		return fmt.Sprintf("has had a disk latency above %g ms for %v", x.Latency, window)
	case x.Memory != 0:
		if memory, _ := load.NodeMemory(r.Node); 100*float64(mean.Memory) > x.Memory*float64(memory.Total) {
			return fmt.Sprintf("has used more than %g %% of its memory for %v", x.Memory, window)
		}
	}
	return ""
}
