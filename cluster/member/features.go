package member

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/cluster/core/state"
	"ringo/config/levels"
	"ringo/machine/nvram"
	"ringo/node"
)

// announceTime is how long a member that has just joined or started may take to announce its features.
const announceTime = 3 * time.Second

// requireKnown fails unless all members have announced some features. lack completes the error's text with what an
// earlier version cannot do.
func (s *session) requireKnown(lack string, features ...string) error {
	for end := time.Now().Add(announceTime); ; time.Sleep(20 * time.Millisecond) {
		var old []string
		s.host.view(func(st *state.State) {
			for _, f := range features {
				old = append(old, st.Lacking(f)...)
			}
		})
		if old = slices.Compact(slices.Sorted(slices.Values(old))); len(old) == 0 {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("%w runs on %s, or did when that was last up, and %s", ErrEarlierVersion, strings.Join(old, ", "), lack)
		}
	}
}

// require fails unless all members have announced a feature, and the cluster's level allows it.
func (s *session) require(feature, lack string) error {
	if err := s.requireKnown(lack, feature); err != nil {
		return err
	}
	return s.m.level().Require(state.LevelOf(feature), "that")
}

// requireNeed fails unless all members know a key or a value of ringo.yaml, and the cluster's level allows it.
func (s *session) requireNeed(n levels.Need) error {
	if err := s.requireKnown("does not know "+n.What, state.FeaturesOf(n.Level)...); err != nil {
		return err
	}
	return n.Check(s.m.level())
}

// AllKnow reports whether a feature can be used: the level allows it, and all members have announced it.
func (m *Member) AllKnow(feature string) bool {
	known := m.level() >= state.LevelOf(feature)
	if s := m.session(); s != nil && known {
		s.host.view(func(st *state.State) { known = len(st.Lacking(feature)) == 0 })
	}
	return known
}

// requireTPM fails if a VM's NVRAM holds a TPM and some member would drop that. The NVRAM may hold one although the
// definition has none.
func (s *session) requireTPM(name string, content []byte) error {
	if !nvram.HasTPM(content) {
		return nil
	}
	if err := s.require(state.FeatureTPM, "does not know the key tpm, and keeps no TPM"); err != nil {
		return fmt.Errorf("VM %s: %w", name, err)
	}
	return nil
}

// requireKeys checks the keys and values that a VM's definition adds to its last one, which may be nil.
func (s *session) requireKeys(name string, last *state.VM, definition []byte) error {
	if err := s.requireNeed(levels.AddedToVM([]byte(cmp.Or(last, new(state.VM)).Definition), definition)); err != nil {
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
