package member

import (
	"context"
	"fmt"
	"regexp"

	"go.yaml.in/yaml/v4"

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

// laterSettings are what that text can have, and not all versions know.
var laterSettings = []struct {
	what, feature string
	in            func(text string) bool
}{
	{"a SAN with wwpns", state.FeatureWWPNs, hasKey("wwpns")},
	{"a SAN with sessions", state.FeatureSANSessions, hasKey("sessions")},
	{"backup-targets", state.FeatureBackupJobs, hasKey("backup-targets")},
	{"backup-jobs", state.FeatureBackupJobs, hasKey("backup-jobs")},
	{"alerts", state.FeatureBackupJobs, hasKey("alerts")},
	{"logins", state.FeatureLogins, hasKey("logins")},
	{"a directory with parameters", state.FeatureRelease04, hasKey("parameters")},
	{"a backup job with verify-within", state.FeatureRelease04, hasKey("verify-within")},
	{"a backup job with test-every", state.FeatureRelease04, hasKey("test-every")},
	{"the names of disks in skip-disks", state.FeatureRelease04, skipsByName},
	{"a template with the fields of an event", state.FeatureRelease04, func(text string) bool { return bundle.Receiver{Template: text}.PerEvent() }},
}

func hasKey(key string) func(text string) bool {
	return func(text string) bool { return regexp.MustCompile(`\b` + key + `["']?\s*:`).MatchString(text) }
}

var namedDisk = regexp.MustCompile(`:\d*[A-Za-z/]`)

// skipsByName reports whether a backup job in that text has a volume, a LUN or a device in skip-disks.
func skipsByName(text string) bool {
	var settings struct {
		Jobs []struct {
			Skipped any `yaml:"skip-disks"`
		} `yaml:"backup-jobs"`
	}
	_ = yaml.Unmarshal([]byte(text), &settings) // it was parsed before
	return namedDisk.MatchString(fmt.Sprint(settings.Jobs))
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
	for _, k := range laterSettings {
		if k.in(next) && !k.in(last) {
			if err := s.require(k.feature, "cannot take "+k.what); err != nil {
				return err
			}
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
