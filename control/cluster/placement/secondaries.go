package placement

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/v1"
	"ringo/cluster/core"
	"ringo/cluster/core/place"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/internal/cpuclaim"
	"ringo/internal/wait"
)

// secondaryPoll is how often a drain checks on a secondary that is being replaced.
const secondaryPoll = 100 * time.Millisecond

// keepsSecondary reports whether a VM can keep its present secondaries after it migrates to the node to.
func keepsSecondary(c *v1.Cluster, k *state.VM, to string) bool {
	site := func(node string) string {
		if i := slices.IndexFunc(c.Members, func(m v1.Member) bool { return m.Name == node }); i >= 0 {
			return c.Members[i].Site
		}
		return ""
	}
	return !slices.ContainsFunc(k.Secondaries, func(x state.Secondary) bool {
		return x.Node == to || !core.SitesSuit(k, site(to), site(x.Node))
	})
}

// placePrimary migrates a fault-tolerant VM that has a secondary. It prefers a third node, so that the VM stays
// protected. Next it tries a switchover to the secondary, which already holds the VM's memory, and then any other
// node.
func placePrimary(ctx context.Context, c *v1.Cluster, k *state.VM, nodes []*place.Node, v *place.VM, following []*place.VM, migrate func(to string) error) error {
	var third, secondaries, rest []*place.Node
	for _, n := range nodes {
		switch {
		case k.SecondaryOn(n.Name).ID != 0:
			secondaries = append(secondaries, n)
		case keepsSecondary(c, k, n.Name) && n.Fits(v):
			third = append(third, n)
		default:
			rest = append(rest, n)
		}
	}
	present := *v
	present.Memory = 0
	present.Claim = cpuclaim.Claim{}
	var failed []error
	try := func(nodes []*place.Node, v *place.VM) bool {
		if len(nodes) == 0 {
			return false
		}
		err := placeOn(ctx, nodes, v, following, migrate)
		failed = append(failed, err)
		return err == nil
	}
	if try(third, v) || try(secondaries, &present) || try(rest, v) {
		return nil
	}
	return errors.Join(failed...)
}

// moveSecondaries replaces the secondaries on this node, and returns a report line for each. A secondary that no
// other node can take stays, and protects its VM for as long as this node is up.
func (m *Drainer) moveSecondaries(ctx context.Context, check bool) (lines []string, err error) {
	known, err := m.Cluster.HAVMs()
	for _, name := range slices.Sorted(maps.Keys(known)) {
		k := known[name]
		if k.SecondaryOn(m.Cluster.Self).ID == 0 {
			continue
		}
		change, why := m.Cluster.Member.PlanSecondary(&k, m.Cluster.Self, nil)
		to := change.Node
		verb := "can move"
		if !check {
			verb = "has moved"
			if to, why, err = m.moveSecondary(ctx, name); err != nil {
				return lines, fmt.Errorf("the secondary of %s: %w", name, err)
			}
		}
		if why != "" {
			lines = append(lines, fmt.Sprintf("warning: %s is not protected while this node is down, since its secondary cannot move: %s", name, why))
		} else if to != "" {
			lines = append(lines, fmt.Sprintf("%s: its secondary %s to %s", name, verb, to))
		}
	}
	return lines, err
}

// moveSecondary proposes the planner's changes until a VM has no secondary on this node. The leader runs the same
// planner, but knows only of maintenance mode, and a restart drains without that. Unlike the leader, a drain must come
// to an end, so it tries each node once.
func (m *Drainer) moveSecondary(ctx context.Context, name string) (to, why string, err error) {
	var tried, failures []string
	for {
		if err := m.Cluster.Commit(ctx, awaitQuorum); err != nil {
			return "", "", err
		}
		k := m.Cluster.Member.VM(name)
		if k.SecondaryOn(m.Cluster.Self).ID == 0 {
			if k != nil && len(k.Secondaries) > 0 {
				to = k.Secondaries[0].Node
			}
			return to, "", nil
		}
		if failure := k.Dropped.Node + ": " + k.Dropped.Why; k.Dropped.ID != 0 && !slices.Contains(failures, failure) {
			failures = append(failures, failure)
		}
		change, why := m.Cluster.Member.PlanSecondary(k, m.Cluster.Self, tried)
		if why != "" {
			return "", strings.Join(append(failures, why), "; "), nil
		}
		if change.Op == state.AddSecondary {
			tried = append(tried, change.Node)
		}
		if change.Op != "" {
			err := m.Cluster.Commit(ctx, func(ctx context.Context, c *member.Member) error { return c.ChangeSecondary(ctx, change) })
			if err != nil && !errors.Is(err, state.ErrStale) && !errors.Is(err, state.ErrInUse) { // these two errors mean that the leader has acted first
				return "", "", err
			}
		}
		if !wait.Sleep(ctx, secondaryPoll) {
			return "", "", ctx.Err()
		}
	}
}

// awaitQuorum retries Member.CatchUp until it succeeds or ctx ends, so that an election does not fail the drain.
func awaitQuorum(ctx context.Context, m *member.Member) error {
	for {
		if err := m.CatchUp(ctx); err == nil || !wait.Sleep(ctx, secondaryPoll) {
			return err
		}
	}
}
