package schedule

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/control/backup"
	"ringo/internal/plural"
	"ringo/node/health"
)

// Problems returns the problems of this node's backups: unusable targets, failing or damaged backups, and VMs that
// no node backs up.
func (s *Scheduler) Problems() (all []health.Problem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.targets)) {
		if why := s.targets[name].problem; why != "" {
			all = append(all, health.Warningf(health.Backup, "backup-target "+name, "the backup target %s cannot be used: %s", name, why).OfCluster())
		}
	}
	byName := func(a, b mention) int { return cmp.Or(cmp.Compare(a.job, b.job), cmp.Compare(a.name, b.name)) }
	byKey := func(a, b subject) int { return cmp.Compare(a.String(), b.String()) }
	watched := maps.Clone(s.selected)
	maps.Copy(watched, s.stranded)
	for _, x := range slices.SortedFunc(maps.Keys(watched), byKey) {
		if r, known := s.records.get(x); known {
			for _, p := range append(r.failures(r.mention(x), watched[x]), r.defects(r.mention(x), watched[x])...) {
				all = append(all, p.OfCluster())
			}
		}
	}
	for _, x := range slices.SortedFunc(maps.Keys(s.unserved), byName) {
		if time.Since(s.unserved[x]) >= adoptionTime {
			all = append(all, health.Warningf(health.Backup, x.object(), "the job %s names the VM %s, but no node backs that up; if it was renamed or deleted, change the job", x.job, x.name).OfCluster())
		}
	}
	if n := s.records.unstored(); n > 0 {
		all = append(all, health.Warningf(health.Backup, "", "node.state has no room for %d records of backups; other nodes do not see them, and a restart loses them", n))
	}
	return all
}

// object names the VM and job to which an alert refers. Each job of a VM thus has its own alerts.
func (s mention) object() string {
	if s.name == backup.SettingsName {
		return "settings job " + s.job
	}
	return "vm " + s.name + " job " + s.job
}

func (s mention) what() string {
	if s.name == backup.SettingsName {
		return "the settings"
	}
	return "the VM " + s.name
}

// failures returns a problem if the job is overdue or keeps failing.
func (r record) failures(x mention, j *bundle.BackupJob) []health.Problem {
	var p health.Problem
	switch {
	case r.overdue(j) && r.Last == "":
		p = health.Criticalf(health.Backup, x.object(), "the job %s has not made a backup of %s yet%s", x.job, x.what(), because(r.Error))
	case r.overdue(j):
		made := time.Unix(r.Made, 0).In(j.Zone).Format("2006-01-02 15:04 MST")
		p = health.Criticalf(health.Backup, x.object(), "the last backup of %s by the job %s is from %s%s", x.what(), x.job, made, because(r.Error))
	case r.Failures > 1:
		p = health.Warningf(health.Backup, x.object(), "the job %s cannot back up %s%s", x.job, x.what(), because(r.Error))
	default:
		return nil
	}
	return []health.Problem{p}
}

// defects returns the problems that a job can have even while its backups succeed: damage, and failures to test,
// verify, prune or skip a disk.
func (r record) defects(x mention, j *bundle.BackupJob) (all []health.Problem) {
	warn := func(kind health.Kind, format, why string) {
		if why != "" {
			all = append(all, health.Warningf(kind, x.object(), format+": %s", x.job, x.what(), why))
		}
	}
	count := plural.Of(r.Damaged, "backup")
	switch {
	case r.LastDamaged:
		all = append(all, health.Criticalf(health.BackupDamaged, x.object(),
			"the job %s has %s of %s that cannot be restored, among them the last; its next run stores the data again: %s", x.job, count, x.what(), r.Damage))
	case r.Damaged > 0:
		warn(health.BackupDamaged, "the job %s has "+count+" of %s that cannot be restored; the last one is not affected", r.Damage)
	}
	if j.TestEvery != 0 {
		warn(health.BackupTest, "the job %s has tested a backup of %s, which has failed", r.TestError)
	}
	if !j.NoVerify {
		warn(health.Backup, "the job %s cannot verify the backups of %s", r.VerifyError)
	}
	if r.Error == "" {
		warn(health.Backup, "the job %s cannot delete old backups of %s", r.PruneError)
	}
	warn(health.Backup, "the job %s cannot skip a disk of %s", r.SkipError)
	return all
}

func because(why string) string {
	if why == "" {
		return ""
	}
	return ": " + why
}
