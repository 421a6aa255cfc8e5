package rename

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/config/settings"
	"ringo/control/cluster/peers"
	"ringo/control/fault"
	"ringo/node/health"
	"ringo/node/log"
	"ringo/node/vm"
)

// interval is how often Run looks for old names. A revert or a restore can bring one back at any time.
const interval = 15 * time.Second

// follower remembers what was found to have no old name, so that a look costs little.
type follower struct {
	mu      sync.Mutex // held during followEverywhere; guards present and clean
	present map[string]string
	clean   map[string]string // the definitions of HA VMs, by key

	own *bundle.Bundle // only Run uses it
}

// Run completes renames until ctx ends.
func (r *Renamer) Run(ctx context.Context) {
	wanted, tick := r.wanted.Watch(), time.Tick(interval)
	defer wanted.Close()
	for {
		asked := false
		select {
		case <-tick:
		case <-wanted.C:
			asked = true
		case <-ctx.Done():
			return
		}
		r.followPending(ctx)
		r.followInOwnSettings()
		if asked || !r.Cluster.Joined() || r.leads() {
			r.followEverywhere(ctx)
		}
	}
}

func (r *Renamer) leads() bool {
	yes, _ := member.Read(r.Cluster.Member, func(v agent.View) bool { return v.Leader == r.Cluster.Self })
	return yes
}

// followPending makes the renames that this node has missed.
func (r *Renamer) followPending(ctx context.Context) {
	failed := map[string]string{}
	for from, to := range r.Pending.All() {
		if err := r.RenameHere(ctx, r.Cluster.SystemUser(), from, string(to)); err != nil {
			failed[from] = "the network " + from + " cannot be renamed to " + string(to) + ", as on the other nodes: " + fault.Summary(err)
		}
	}
	r.failed.Store(&failed)
}

// Problems reports the renames that this node cannot follow.
func (r *Renamer) Problems() (all []health.Problem) {
	if failed := r.failed.Load(); failed != nil {
		for _, name := range slices.Sorted(maps.Keys(*failed)) {
			all = append(all, health.Warningf(health.Settings, "network "+name, "%s", (*failed)[name]))
		}
	}
	return all
}

// followInOwnSettings replaces the old names that VMs have brought into ringo.yaml.
func (r *Renamer) followInOwnSettings() {
	b := r.Definitions.Current()
	if len(vm.PresentNetworkNames(b)) == 0 || b == r.follower.own {
		return
	}
	t, err := settings.Read(b.Config())
	if err == nil && t.FollowNetworkRenames() {
		err = r.Node.Editor.Change(func(t *settings.Tree) error {
			t.FollowNetworkRenames()
			return nil
		})
	}
	if err == nil { // else the old names stay valid, and are tried again
		r.follower.own = b
	}
}

// followEverywhere replaces the old names in what all members share. It returns how many HA VMs it had no time for,
// or could not change yet.
func (r *Renamer) followEverywhere(ctx context.Context) (left int) {
	if !r.follower.mu.TryLock() {
		return len(r.withOldNames(vm.PresentNetworkNames(r.Definitions.Current()), nil))
	}
	defer r.follower.mu.Unlock()
	r.endPending(ctx)
	present := vm.PresentNetworkNames(r.Definitions.Current())
	maps.DeleteFunc(present, func(from, _ string) bool {
		_, pending := r.Pending.Get(from)
		return pending
	})
	if len(present) == 0 {
		return 0
	}
	if !maps.Equal(present, r.follower.present) {
		r.follower.present, r.follower.clean = present, map[string]string{}
	}
	keys := r.withOldNames(present, r.follower.clean)
	if len(keys) == 0 && !r.Replicas.NameNetworks(present) || !r.allKnow(ctx, present) {
		return len(keys)
	}
	if err := r.Replicas.RenameNetworks(ctx, present); err != nil {
		r.Log.Logf(log.LevelWarn, "a replica keeps the former name of a network, which still counts: %v", err)
	}
	for i, key := range keys {
		if ctx.Err() != nil {
			return left + len(keys) - i
		}
		if r.Node.HA.Amend(key, func(text []byte) ([]byte, error) { return settings.WithNetworkNames(text, present) }) != nil {
			left++ // as without quorum
		}
	}
	return left
}

// withOldNames returns the keys of the HA VMs whose definitions have one of the old names. It skips the definitions
// in clean, and adds to them unless that is nil.
func (r *Renamer) withOldNames(present, clean map[string]string) (keys []string) {
	definitions, _ := member.Read(r.Cluster.Member, func(v agent.View) map[string]string {
		all := map[string]string{}
		for key, x := range v.VMs {
			all[key] = x.Definition
		}
		return all
	})
	maps.DeleteFunc(clean, func(key, text string) bool { return definitions[key] != text })
	old := slices.Collect(maps.Keys(present))
	for key, text := range definitions {
		if _, known := clean[key]; known || !slices.ContainsFunc(old, func(name string) bool { return strings.Contains(text, name) }) {
			continue
		}
		if renamed, _ := settings.WithNetworkNames([]byte(text), present); string(renamed) != text {
			keys = append(keys, key)
		} else if clean != nil {
			clean[key] = text
		}
	}
	slices.Sort(keys)
	return keys
}

// allKnow reports whether no member that answers has a network by one of the old names. One that does not answer
// gets the rename before it gets a VM: from the cluster's settings, or by a record that is still pending.
func (r *Renamer) allKnow(ctx context.Context, present map[string]string) bool {
	for a := range peers.AskAll(ctx, r.Cluster, r.Cluster.SystemUser(), networksOf) {
		if slices.ContainsFunc(a.Value, func(n v1.Network) bool { return present[n.Name] != "" }) {
			return false
		}
	}
	return true
}

// endPending deletes the records of the renames that all members have made.
func (r *Renamer) endPending(ctx context.Context) {
	done := r.Pending.All()
	if len(done) == 0 {
		return
	}
	for _, n := range r.Definitions.Current().Networks {
		delete(done, n.Name)
	}
	for a := range peers.AskAll(ctx, r.Cluster, r.Cluster.SystemUser(), networksOf) {
		if a.Err != nil {
			return
		}
		for _, n := range a.Value {
			delete(done, n.Name)
		}
	}
	for from := range done {
		r.Pending.Delete(ctx, from)
	}
}
