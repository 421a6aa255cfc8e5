package member

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/config/levels"
	"ringo/internal/release"
	"ringo/machine/nvram"
	"ringo/node"
)

// announceTime is how long a member that has just joined or started may take to announce its features.
const announceTime = 3 * time.Second

// membersBelow names the members that have joined, and have not announced all features that came with a level.
func membersBelow(st *state.State, level release.Level) (names []string) {
	for _, m := range st.Members {
		lacks := func(feature string) bool { return !slices.Contains(m.Features, feature) }
		if m.ID != 0 && slices.ContainsFunc(state.FeaturesOf(level), lacks) {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return names
}

// checkMembers fails if a member runs a release below a level. lack says what that release cannot do.
func (m *Member) checkMembers(level release.Level, lack string) error {
	old, _ := Read(m, func(v agent.View) []string { return membersBelow(v.State, level) })
	if len(old) > 0 {
		return fmt.Errorf("%w runs on %s, or did when that was last up, and %s", ErrEarlierVersion, strings.Join(old, ", "), lack)
	}
	return nil
}

// awaitMembers is checkMembers, but gives the members announceTime.
func (s *session) awaitMembers(level release.Level, lack string) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), announceTime)
	defer cancel()
	_ = s.agent.AwaitFunc(ctx, nil, func() bool {
		err = s.m.checkMembers(level, lack)
		return err == nil
	})
	return err
}

// require fails unless the cluster may use something that came with a level: all members run a release that knows
// it, and the upgrade to that release is final. lack says what an earlier release cannot do.
func (s *session) require(need levels.Need, lack string) error {
	if err := s.awaitMembers(need.Level, lack); err != nil {
		return err
	}
	return need.Check(s.m.level())
}

// since returns the need of a request that came with a level. The refusal calls the request "that".
func since(level release.Level) levels.Need { return levels.Need{Level: level, What: "that"} }

// Allows reports whether require would pass now. It does not wait. Outside a cluster, only the node's level counts.
func (m *Member) Allows(level release.Level) bool {
	return m.level() >= level && m.checkMembers(level, "") == nil
}

// requireTPM fails if a VM's NVRAM holds a TPM and some member would drop that. The NVRAM may hold one although the
// definition has none.
func (s *session) requireTPM(name string, content []byte) error {
	if !nvram.HasTPM(content) {
		return nil
	}
	if err := s.require(since(release.Level03), "does not know the key tpm, and keeps no TPM"); err != nil {
		return fmt.Errorf("VM %s: %w", name, err)
	}
	return nil
}

// requireKeys checks the keys and values that a VM's definition adds to its last one, which may be nil.
func (s *session) requireKeys(name string, last *state.VM, definition []byte) error {
	need := levels.AddedToVM([]byte(cmp.Or(last, new(state.VM)).Definition), definition)
	if err := s.require(need, "does not know "+need.What); err != nil {
		return fmt.Errorf("VM %s: %w", name, err)
	}
	return nil
}

// CheckDefinition returns why a VM could not be an HA VM of this cluster, or nil.
func (m *Member) CheckDefinition(name string, definition []byte) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	d, err := m.validate(&state.VM{Name: name, Definition: string(definition)}, name)
	if err != nil {
		return err
	}
	if d.HasChipset() {
		if err := s.checkUpgraded(); err != nil {
			return err
		}
	}
	return s.requireKeys(name, m.VM(name), definition)
}

// featureSettle is how long all members must have announced a feature before stored data may depend on it. Nodes
// without node.state have no level, and may still fall back to their previous image.
const featureSettle = 2 * node.ProofTime

// settling tells when stored data may depend on a feature.
type settling struct {
	feature string
	since   time.Time // zero before the first observation
}

// observe reports whether all members know the feature now, and whether it has also settled: they have
// known it for featureSettle, and none was on trial when it last reported.
func (x *settling) observe(st *state.State) (known, settled bool) {
	known = len(st.Members) > 0 && len(st.Lacking(x.feature)) == 0
	if !known || x.since.IsZero() {
		x.since = time.Now()
	}
	return known, time.Since(x.since) >= featureSettle && len(st.Lacking(state.FeatureDefaultImage)) == 0
}
