package member

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/cluster/core/state"
	"ringo/config/settings"
	"ringo/machine/nvram"
	"ringo/node"
)

// announceTime is how long a member that has just joined or started may take to announce its features.
const announceTime = 3 * time.Second

// require fails unless all members know a feature. lack ends the error: what an earlier version cannot do.
func (s *session) require(feature, lack string) error {
	var old []string
	for end := time.Now().Add(announceTime); ; time.Sleep(20 * time.Millisecond) {
		s.host.view(func(st *state.State) { old = st.Lacking(feature) })
		if len(old) == 0 {
			return nil
		}
		if time.Now().After(end) {
			return fmt.Errorf("%w runs on %s, or did when that was last up, and %s", ErrEarlierVersion, strings.Join(old, ", "), lack)
		}
	}
}

// AllKnow reports whether all members have announced a feature; true outside a cluster.
func (m *Member) AllKnow(feature string) bool {
	known := true
	if s := m.session(); s != nil {
		s.host.view(func(st *state.State) { known = len(st.Lacking(feature)) == 0 })
	}
	return known
}

// requireAgent is require for the key agent.
func (s *session) requireAgent(d *bundle.VM) error {
	if err := s.require(state.FeatureAgent, "does not know the key agent"); err != nil {
		return fmt.Errorf("VM %s: %w", d.Name, err)
	}
	return nil
}

// requireTPM is require for a VM that has the key tpm, or an unused TPM in its NVRAM.
func (s *session) requireTPM(name, definition string, content []byte) error {
	if settings.LineOf([]byte(definition), "tpm") == 0 && !nvram.HasTPM(content) {
		return nil
	}
	if err := s.require(state.FeatureTPM, "does not know the key tpm, and keeps no TPM"); err != nil {
		return fmt.Errorf("VM %s: %w", name, err)
	}
	return nil
}

// requireBackupDisks is require for a VM that has a disk of a backup.
func (s *session) requireBackupDisks(d *bundle.VM) error {
	if !slices.ContainsFunc(d.Disks, func(k bundle.Disk) bool { return k.Backup != "" }) {
		return nil
	}
	return s.require(state.FeatureBackupJobs, "cannot give VM "+d.Name+" a disk of a backup")
}

// requireMachine is require for a machine version. The feature has its name.
func (s *session) requireMachine(d *bundle.VM) error {
	if !d.MachineAtLeast(state.FeatureRingo4) {
		return nil
	}
	if err := s.require(state.FeatureRingo4, "has no machine ringo-4"); err != nil {
		return fmt.Errorf("VM %s: %w", d.Name, err)
	}
	return nil
}

// requireCloudInitUser is require for the key cloud-init.user, if a definition has it.
func (s *session) requireCloudInitUser(d *bundle.VM) error {
	if d.CloudInit == nil || d.CloudInit.User == "" {
		return nil
	}
	if err := s.require(state.FeatureCloudInitUser, "does not know the key cloud-init.user"); err != nil {
		return fmt.Errorf("VM %s: %w", d.Name, err)
	}
	return nil
}

// requireLabels is require for the keys of state.FeatureLabels, if a definition has any.
func (s *session) requireLabels(d *bundle.VM) error {
	c := d.CloudInit
	if len(d.Tags) == 0 && d.Notes == "" && (c == nil || c.InstanceName == "" && !strings.HasPrefix(c.Password, bundle.Yescrypt)) {
		return nil
	}
	if err := s.require(state.FeatureLabels, "knows no tags, notes, cloud-init.instance-name or yescrypt hashes"); err != nil {
		return fmt.Errorf("VM %s: %w", d.Name, err)
	}
	return nil
}

// requireNICModes is require for the keys of state.FeatureNICModes, if a definition has any. An earlier
// version refuses them even with their default values.
func (s *session) requireNICModes(d *bundle.VM, definition []byte) error {
	for i := range d.NICs {
		for _, name := range []string{"trunk", "extra-macs", "promiscuous", "disconnected"} {
			key := fmt.Sprintf("nics[%d].%s", i, name)
			if settings.LineOf(definition, key) == 0 {
				continue
			}
			if err := s.require(state.FeatureNICModes, "does not know the key "+key); err != nil {
				return fmt.Errorf("VM %s: %w", d.Name, err)
			}
			return nil
		}
	}
	return nil
}

// CheckDefinition says why a VM could not be an HA VM of this cluster.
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
	if err := s.requireMachine(d); err != nil {
		return err
	}
	if d.Agent {
		if err := s.requireAgent(d); err != nil {
			return err
		}
	}
	if err := s.requireTPM(name, string(definition), nil); err != nil {
		return err
	}
	if err := cmp.Or(s.requireNICModes(d, definition), s.requireBackupDisks(d), s.requireCloudInitUser(d)); err != nil {
		return err
	}
	return s.requireLabels(d)
}

// featureSettle is how long all members must have known a feature before stored data depends on it. An
// updated node may still fall back to its last image.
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
