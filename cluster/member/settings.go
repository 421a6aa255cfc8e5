package member

import (
	"context"
	"fmt"
	"regexp"

	"ringo/api/bundle"
	"ringo/cluster/agent"
	"ringo/cluster/core/state"
)

// Settings returns the cluster's networks, SANs and pools as text; empty if it has never had any.
func (m *Member) Settings() (text string, err error) {
	err = m.View(func(v agent.View) {
		if v.State != nil {
			text = v.Policy.Settings
		}
	})
	return text, err
}

// laterKeys are the keys of that text that not all versions know.
var laterKeys = []struct{ what, key, feature string }{
	{"a SAN with ", "wwpns", state.FeatureWWPNs}, {"a SAN with ", "sessions", state.FeatureSANSessions},
	{"", "backup-targets", state.FeatureBackupJobs}, {"", "backup-jobs", state.FeatureBackupJobs}, {"", "alerts", state.FeatureBackupJobs},
	{"", "logins", state.FeatureLogins}, {"a directory with ", "parameters", state.FeatureRelease04},
}

// SetSettings replaces that text, if it is still last.
func (m *Member) SetSettings(ctx context.Context, last, next string) error {
	s := m.session()
	if s == nil {
		return ErrNoCluster
	}
	if err := s.require(state.FeatureSettings, "cannot take networks, SANs and pools from the cluster"); err != nil {
		return err
	}
	for _, k := range laterKeys {
		if has := regexp.MustCompile(`\b` + k.key + `["']?\s*:`).MatchString; has(next) && !has(last) {
			if err := s.require(k.feature, "cannot take "+k.what+k.key); err != nil {
				return err
			}
		}
	}
	if perEvent := func(text string) bool { return bundle.Receiver{Template: text}.PerEvent() }; perEvent(next) && !perEvent(last) {
		if err := s.require(state.FeatureRelease04, "cannot take a template with the fields of an event"); err != nil {
			return err
		}
	}
	var p state.Policy
	s.host.view(func(st *state.State) { p = st.Policy })
	if p.Settings != last {
		return fmt.Errorf("%w: the cluster's settings were changed meanwhile", state.ErrStale)
	}
	p.Settings = next
	return m.propose(ctx, state.Change{Policy: &p})
}
