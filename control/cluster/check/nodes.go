package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode/remedy"
	"ringo/api/v1"
	"ringo/node/health"
)

// clockWarning and clockFailure are the clock differences between nodes above which the check warns or fails.
const clockWarning, clockFailure = 2 * time.Second, time.Minute

// members reports the nodes that could not be checked completely, or are not ready.
func (r *report) members() string {
	for _, n := range r.nodes {
		switch {
		case n.status == nil:
			r.add(v1.CheckSkipped, n.name, "check its power and its management network; its console has net show, net ping and net set",
				"nothing is checked on it or towards it: %s", n.absent)
			continue
		case n.old:
			r.suggest(v1.CheckSkipped, n.name, remedy.UpdateNode, "its networks and storage are not checked: Ringo %s cannot do that", n.status.Software)
		case n.facts == nil:
			r.add(v1.CheckSkipped, n.name, "run the check again", "its networks and storage are not checked: %s", n.absent)
		case n.probeError != "":
			r.add(v1.CheckSkipped, n.name, "run the check again", "the paths from it are not checked: %s", n.probeError)
		}
		if n.status.Health.NotReady {
			r.suggest(v1.CheckFailed, n.name, remedy.AwaitLease, "it has no lease, or cannot write the cluster's log")
		}
	}
	return "answering: " + list(r.nodes)
}

// problems returns the node's own health problems of the given kinds.
func (n *nodeInfo) problems(kinds ...health.Kind) []v1.HealthProblem {
	return slices.DeleteFunc(slices.Clone(n.status.Health.Details), func(p v1.HealthProblem) bool { return !slices.Contains(kinds, health.Kind(p.Kind)) })
}

func (r *report) witnesses() string {
	links := 0
	for _, n := range r.checked() {
		for _, name := range slices.Sorted(maps.Keys(n.facts.Witnesses)) {
			links++
			if n.facts.Witnesses[name] != "" {
				r.suggest(v1.CheckFailed, n.name, remedy.CheckWitness,
					"it does not reach the witness %s: %s", name, n.facts.Witnesses[name])
			}
		}
	}
	return counted("links to a witness that work", links)
}

func (r *report) clocks() string {
	nodes := r.answering()
	for _, n := range nodes {
		for _, p := range n.problems(health.TimeServer) {
			r.add(v1.CheckWarning, n.name, "check the time servers, and the path to them from the management network", "%s", p.Text)
		}
	}
	if len(nodes) < 2 {
		return ""
	}
	// Only what is beyond the uncertainty of the measurement counts.
	first := slices.MaxFunc(nodes, func(a, b *nodeInfo) int { return cmp.Compare(a.ahead-a.uncertainty, b.ahead-b.uncertainty) })
	last := slices.MinFunc(nodes, func(a, b *nodeInfo) int { return cmp.Compare(a.ahead+a.uncertainty, b.ahead+b.uncertainty) })
	if certain := first.ahead - first.uncertainty - last.ahead - last.uncertainty; certain > clockWarning {
		state := v1.CheckWarning
		if certain > clockFailure {
			state = v1.CheckFailed
		}
		r.suggest(state, "", remedy.SetTimeServers, "the clock of %s is %v ahead of that of %s", first.name, (first.ahead - last.ahead).Round(100*time.Millisecond), last.name)
	}
	earliest, latest := nodes[0].ahead, nodes[0].ahead
	for _, n := range nodes {
		earliest, latest = min(earliest, n.ahead-n.uncertainty), max(latest, n.ahead+n.uncertainty)
	}
	return fmt.Sprintf("the clocks of %s differ by at most %v", list(nodes), (latest-earliest).Truncate(time.Millisecond)+time.Millisecond)
}

func (r *report) versions() string {
	nodes := r.answering()
	if len(nodes) == 0 {
		return ""
	}
	if text := differences(nodes, func(n *nodeInfo) string { return n.status.Software }); text != "" {
		r.suggest(v1.CheckWarning, "", remedy.CompleteUpdate, "the versions differ: %s", text)
	} else if slices.ContainsFunc(nodes, func(n *nodeInfo) bool { return n.status.CanGoBack }) {
		r.suggest(v1.CheckWarning, "", remedy.Finalize, "the upgrade is not final, so the settings of this release are refused")
	}
	if text := differences(nodes, func(n *nodeInfo) string { return n.status.Level }); text != "" {
		r.add(v1.CheckWarning, "", "a node takes its cluster's level once it has a lease", "the levels differ: %s", text)
	}
	return fmt.Sprintf("Ringo %s at level %s on %s", nodes[0].status.Software, nodes[0].status.Level, list(nodes))
}

func (r *report) processors() string {
	for _, n := range r.answering() {
		if n.status.Machine.Backend == "" {
			r.suggest(v1.CheckFailed, n.name, remedy.EnableVirtualization, "it cannot run VMs")
		}
	}
	if r.cluster == nil || len(r.nodes) < 2 {
		return ""
	}
	for _, m := range r.cluster.Members {
		switch {
		case m.Witness:
		case m.Processor == nil:
			r.suggest(v1.CheckSkipped, m.Name, remedy.UpdateNode, "it has not reported its CPU features, so each VM sees the processor of its node")
		case len(m.Lacks) > 0:
			r.add(v1.CheckWarning, m.Name, "look for features that its firmware or microcode turns off; HA VMs do without them",
				"it alone lacks these CPU features: %s", strings.Join(m.Lacks, " "))
		}
	}
	for _, v := range r.cluster.VMs {
		if len(v.Barred) > 0 {
			r.add(v1.CheckFailed, v.Node, "stop and start the VM, so that it gets the cluster's CPU baseline",
				"the VM %s has seen CPU features that %s lacks, and cannot migrate there", v.Name, strings.Join(v.Barred, ", "))
		}
	}
	return "the nodes have a common CPU baseline, and no VM is barred from one"
}
