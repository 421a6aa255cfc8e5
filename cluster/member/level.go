package member

import (
	"context"
	"fmt"
	"strings"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/internal/release"
	"ringo/internal/wait"
)

// levelReview is how often a member compares its level with the cluster's.
const levelReview = 2 * time.Second

// level returns this node's level, which followLevel keeps equal to the cluster's.
func (m *Member) level() release.Level { return m.c.Node.Level() }

// followLevel keeps this node at the cluster's level. A cluster that an earlier release has made has none recorded. Its
// members then infer the level, and the leader records it once no member would drop the field.
func (s *session) followLevel(ctx context.Context) {
	formats := settling{feature: state.FeaturePartialExtents}
	for wait.Sleep(ctx, levelReview) {
		level := s.takeLevel()
		settled, _ := agent.Read(s.agent, func(v agent.View) bool {
			_, settled := formats.observe(v.State)
			return settled
		})
		s.partialExtents.Store(settled)
		p, err := s.m.policy()
		if err == nil && p.Level == 0 && level != 0 && s.m.checkMembers(release.Level04, "") == nil && s.Leads() {
			p.Level = level
			_ = s.m.propose(ctx, state.Change{Policy: &p}) // else the next review does
		}
	}
}

// takeLevel sets this node's level to the cluster's, and returns it; 0 if the node has no cluster state yet.
func (s *session) takeLevel() (level release.Level) {
	store, own := s.m.c.Node.Config.Store(), s.m.level()
	known := store.KnowsLevel()
	if !known {
		own = release.Newest // it sets no bound
	}
	remembers := known && store.Device() != ""
	leased := false
	level, _ = agent.Read(s.agent, func(view agent.View) (level release.Level) {
		leased = view.Leased
		if len(view.Members) > 0 {
			level = view.LevelFor(own)
		}
		return level
	})
	mayLag := level < own && remembers && !leased // after a start, the state may be from before the finalization
	if level != 0 && (level != own || !known) && !mayLag {
		s.m.c.Node.FollowLevel(level)
	}
	return level
}

// CheckFinalize returns why the cluster's upgrade cannot be final yet, or nil.
func (m *Member) CheckFinalize() error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	if err := s.awaitMembers(release.Newest, "would be locked out"); err != nil {
		return err
	}
	onTrial, _ := agent.Read(s.agent, func(view agent.View) []string { return view.Lacking(state.FeatureDefaultImage) })
	if len(onTrial) > 0 {
		return fmt.Errorf("%w may return on %s, whose image is on trial or whose next boot takes such a version, as far as it has last told", ErrEarlierVersion, strings.Join(onTrial, ", "))
	}
	return nil
}

// Finalize raises the cluster's level to the newest. The other members follow within levelReview.
func (m *Member) Finalize(ctx context.Context) error {
	s := m.session()
	if err := m.CheckFinalize(); err != nil || s == nil {
		return err
	}
	change, err := agent.Read(s.agent, func(v agent.View) state.Change {
		return state.Change{Policy: new(v.Policy), AssignIDs: assignIDs(v.State)}
	})
	if err != nil {
		return err
	}
	if change.Policy.Level != release.Newest {
		change.Policy.Level = release.Newest
		if err := m.propose(ctx, change); err != nil {
			return err
		}
	}
	m.c.Node.FollowLevel(release.Newest)
	return nil
}
