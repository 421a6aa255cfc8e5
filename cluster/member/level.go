package member

import (
	"context"
	"fmt"
	"strings"
	"time"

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
		var p state.Policy
		var settled, allKeep bool
		level := s.takeLevel()
		s.host.view(func(st *state.State) {
			p, allKeep = st.Policy, len(st.Lacking(state.FeatureLevels)) == 0
			_, settled = formats.observe(st)
		})
		s.partialExtents.Store(settled)
		if p.Level == 0 && level != 0 && allKeep && s.Leads() {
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
	s.host.view(func(st *state.State) {
		if len(st.Members) > 0 {
			level = st.LevelFor(own)
		}
	})
	if level != 0 && (level != own || !known) {
		store.FollowLevel(level)
	}
	return level
}

// CheckFinalize returns why the cluster's upgrade cannot be final yet, or nil.
func (m *Member) CheckFinalize() error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	if err := s.requireKnown("would be locked out", state.FeaturesOf(release.Newest)...); err != nil {
		return err
	}
	var onTrial []string
	s.host.view(func(st *state.State) { onTrial = st.Lacking(state.FeatureDefaultImage) })
	if len(onTrial) > 0 {
		return fmt.Errorf("%w may return on %s, whose image is on trial, or was when that was last up", ErrEarlierVersion, strings.Join(onTrial, ", "))
	}
	return nil
}

// Finalize raises the cluster's level to the newest. The other members follow within levelReview.
func (m *Member) Finalize(ctx context.Context) error {
	s := m.session()
	if err := m.CheckFinalize(); err != nil || s == nil {
		return err
	}
	var p state.Policy
	var ids *state.AssignIDs
	s.host.view(func(st *state.State) { p, ids = st.Policy, assignIDs(st) })
	if p.Level != release.Newest {
		p.Level = release.Newest
		if err := m.propose(ctx, state.Change{Policy: &p, AssignIDs: ids}); err != nil {
			return err
		}
	}
	m.c.Node.Config.Store().FollowLevel(release.Newest)
	return nil
}
