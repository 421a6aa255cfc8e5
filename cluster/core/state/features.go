package state

import (
	"fmt"
	"slices"

	"ringo/internal/release"
)

// FeatureClusterPools is known to members that apply Change.Storage and Change.Claim.
const FeatureClusterPools = "cluster-pools"

// FeatureSites is known to members that keep Policy.PreferredSite and VM.Site, and take over from a
// leader that asks them to.
const FeatureSites = "sites"

// FeatureInEpoch is known to members that heed Change.InEpoch.
const FeatureInEpoch = "in-epoch"

// FeatureMemory is known to members that run dynamic VMs, keep VM.MemoryMin and Policy.Failover, and heed
// Change.Among.
const FeatureMemory = "dynamic-memory"

// FeatureAgent is known to members that run VMs with a port for the guest agent.
const FeatureAgent = "guest-agent"

// FeatureSnapshotSchedule is known to members that take snapshot-every in a definition.
const FeatureSnapshotSchedule = "snapshot-schedule"

// FeatureLabels is known to members that take tags, notes, cloud-init.instance-name and yescrypt hashes
// in a definition.
const FeatureLabels = "labels"

// FeatureSettings is known to members that keep Policy.Settings, and follow it.
const FeatureSettings = "settings"

// FeatureBadRanges is known to members that heed catalog.Volume.Unreadable.
const FeatureBadRanges = "bad-ranges"

// FeatureReaderTokens is known to members that make their tokens with catalog.ReaderToken.
const FeatureReaderTokens = "reader-tokens"

// FeatureWWPNs is known to members that take a SAN with wwpns in Policy.Settings.
const FeatureWWPNs = "wwpns"

// FeatureTPM is known to members that take the key tpm in a definition.
const FeatureTPM = "tpm"

// FeatureNICModes is known to members that take trunk, extra-macs, promiscuous and disconnected in a NIC.
const FeatureNICModes = "nic-modes"

// FeatureRingo4 is known to members that run the machine ringo-4, and take ignore-msrs.
const FeatureRingo4 = "ringo-4"

// FeatureNVRAMVolumes is known to members that apply Change.MoveNVRAM.
const FeatureNVRAMVolumes = "nvram-volumes"

// FeaturePartialExtents is known to members that open volumes with partial extents.
const FeaturePartialExtents = "partial-extents"

// FeatureDefaultImage is announced by members that cannot go back to an earlier release by themselves:
// their image is not on trial, and no image of such a release waits for their next boot.
const FeatureDefaultImage = "default-image"

// FeatureSANSessions is known to members that take a SAN with sessions in Policy.Settings.
const FeatureSANSessions = "san-sessions"

// FeatureShutdown is known to members that keep Policy.Shutdown, and follow it.
const FeatureShutdown = "shutdown"

// FeatureBackupJobs is known to members that take backup-targets, backup-jobs and alerts in Policy.Settings,
// and disks of backups in a definition.
const FeatureBackupJobs = "backup-jobs"

// FeatureAlerts is known to members that can coordinate the cluster's alerts.
const FeatureAlerts = "alerts"

// FeaturePlacement is known to members that keep VM.Preferred, VM.Affinity and Policy.Balance, and enforce VM.Nodes.
const FeaturePlacement = "placement"

// FeatureCloudInitUser is known to members that take cloud-init.user in a definition.
const FeatureCloudInitUser = "cloud-init-user"

// FeatureLogins is known to members that take logins in Policy.Settings, and the requests that other members
// forward for the users of those directories.
const FeatureLogins = "logins"

// From release 0.4 on, a member announces the number of each level that it knows. What came with such a release
// has no feature of its own.
const (
	// FeatureLevels is known to members that keep Policy.Level.
	FeatureLevels  = "0.4"
	featureLevel05 = "0.5"
)

// features lists the features that each release has introduced.
var features = map[release.Level][]string{
	release.Level02: {FeatureClusterPools, FeatureSites, FeatureInEpoch, FeatureMemory, FeatureSnapshotSchedule, FeatureLabels, FeatureAgent, FeatureSettings},
	release.Level03: {
		FeatureCloudInitUser, FeatureBadRanges, FeatureReaderTokens, FeatureWWPNs, FeatureTPM, FeatureNICModes, FeatureRingo4, FeatureNVRAMVolumes,
		FeaturePartialExtents, FeatureSANSessions, FeatureShutdown, FeatureBackupJobs, FeatureAlerts, FeatureLogins, FeaturePlacement,
	},
	release.Level04: {FeatureLevels},
	release.Level05: {featureLevel05},
}

// FeaturesOf returns the features that came with a release.
func FeaturesOf(l release.Level) []string { return features[l] }

// LevelOf returns the release with which a feature came.
func LevelOf(feature string) release.Level {
	for l, some := range features {
		if slices.Contains(some, feature) {
			return l
		}
	}
	return release.Level01
}

// Features lists the optional parts of the state that this version knows.
func Features() []string {
	all := []string{FeatureDefaultImage}
	for l := release.Level01; l <= release.Newest; l++ {
		all = append(all, features[l]...)
	}
	return all
}

// LevelFor returns the level that a member must use; own is its level so far. A cluster without Policy.Level has level
// 0.3 at most. It has exactly 0.3 if it uses that release's formats, or if its nodes still run that release.
func (s *State) LevelFor(own release.Level) release.Level {
	switch {
	case s.Policy.Level != 0:
		return s.Policy.Level
	case s.hasNVRAMVolumes():
		return release.Level03
	}
	if lacking := s.Lacking(FeatureLevels); len(s.Lacking(FeatureNVRAMVolumes)) == 0 &&
		slices.ContainsFunc(lacking, func(name string) bool { return !s.Members[name].Witness }) {
		return release.Level03
	}
	for _, m := range s.Members {
		if len(m.Features) > 0 && !slices.Contains(m.Features, FeatureNVRAMVolumes) { // one that starts has announced none yet
			own = min(own, release.Level02)
		}
	}
	return min(own, release.Level03)
}

// Describe announces the features, the site and the log of a member's current start. Earlier versions skip
// this change and drop its result from their snapshots, so Apply never depends on either: whoever
// proposes a change that needs a feature asks Lacking first.
type Describe struct {
	Name     string   `json:"name"`
	Boot     uint64   `json:"boot"`
	Site     string   `json:"site,omitempty"`
	Features []string `json:"features"`
	LogSize  int      `json:"logSize,omitempty"`
}

func (s *State) describe(d *Describe) error {
	m, err := s.started(d.Name, d.Boot)
	if err == nil {
		m.Site, m.Features, m.LogSize = d.Site, d.Features, d.LogSize
	}
	return err
}

// started finds a member, provided that boot is its current start.
func (s *State) started(name string, boot uint64) (*Member, error) {
	switch m := s.Members[name]; {
	case m == nil:
		return nil, fmt.Errorf("%w: node %q", ErrNotFound, name)
	case m.Boot != boot:
		return nil, fmt.Errorf("%w: the cluster knows another start of node %q", ErrStale, name)
	default:
		return m, nil
	}
}

// Lacking names the members that have joined and not announced a feature.
func (s *State) Lacking(feature string) []string {
	return slices.DeleteFunc(s.Names(), func(name string) bool {
		m := s.Members[name]
		return m.ID == 0 || slices.Contains(m.Features, feature)
	})
}
