package member

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/wait"
	"ringo/storage/catalog"
)

// Confirm implements vm.Cluster.
func (s *session) Confirm(ctx context.Context) error {
	// An empty change is committed like any other, and every release then rejects it as invalid.
	if err := s.agent.Propose(ctx, state.Change{}); !errors.Is(err, state.ErrInvalid) {
		return noAnswer(ctx)
	}
	return nil
}

// noAnswer returns the timeout error for a proposal that has no effect even if it is committed later.
func noAnswer(ctx context.Context) error {
	return fmt.Errorf("%w: this node is cut off, or there is no quorum: %w", ErrNoAnswer, cmp.Or(ctx.Err(), agent.ErrStopped))
}

// Self implements vm.Cluster.
func (s *session) Self() string { return s.m.Self() }

// Leads implements vm.Cluster.
func (s *session) Leads() bool {
	leads, _ := agent.Read(s.agent, func(v agent.View) bool { return v.Leader == s.m.Self() })
	return leads
}

// newReceipt returns an even number, so that the next one is free for the change that follows.
func newReceipt() uint64 { return rand.Uint64()>>2<<1 + 2 }

// finishChanges runs once a second, and completes the operations that a failure has interrupted between two commits.
func (s *session) finishChanges(sessionCtx context.Context) {
	twins := twinWatch{behind: true}
	for wait.Sleep(sessionCtx, time.Second) {
		ctx, cancel := context.WithTimeout(sessionCtx, amendTimeout)
		s.finishTransfers(ctx)
		twins.review(ctx, s)
		for _, c := range s.leaderChanges() {
			_ = s.agent.Propose(ctx, c) // the next round finds it again
		}
		cancel()
	}
}

// leaderChanges returns what the leader proposes on behalf of other nodes: it finishes their renames, ends the
// reads of lost nodes, and gives IDs to VMs that were proposed while the upgrade became final.
// A leader of an earlier release finishes no renames, so then every member does.
func (s *session) leaderChanges() []state.Change {
	changes, _ := agent.Read(s.agent, func(v agent.View) (changes []state.Change) {
		if v.Leader != s.m.Self() && !slices.Contains(v.Lacking(state.FeatureReaderTokens), v.Leader) {
			return changes
		}
		for _, name := range v.Lost { // which only the leader knows
			if m := v.Members[name]; slices.Contains(m.Features, state.FeatureReaderTokens) {
				for _, end := range v.Storage.RevocableReaders(name) {
					changes = append(changes, state.Change{Storage: &catalog.Change{From: name, Boot: m.Boot, Share: &end}})
				}
			}
		}
		return append(changes, s.derived.unfinished.Of(v, unfinishedChanges)...)
	})
	return changes
}

// unfinishedChanges returns the changes that end renames, and that give IDs to the VMs without one.
func unfinishedChanges(v agent.View) (changes []state.Change) {
	renames, awaitsID := map[string]*state.Delete{}, false
	for name, x := range v.VMs {
		awaitsID = awaitsID || x.AwaitsID()
		if d := endOfRename(x, v.VMs[x.Replaces.VM]); d != nil {
			renames[name] = d
		}
	}
	for _, name := range slices.Sorted(maps.Keys(renames)) {
		changes = append(changes, state.Change{Delete: renames[name]})
	}
	if awaitsID && v.HasIDs() {
		changes = append(changes, state.Change{AssignIDs: assignIDs(v.State)})
	}
	return changes
}
