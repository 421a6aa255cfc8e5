package schedule

import (
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
)

// skipping returns the name of the VM in each entry of a job's skip-disks.
func skipping(j *bundle.BackupJob) (names []string) {
	for _, d := range j.SkipDisks {
		names = append(names, d.VM)
	}
	for _, d := range j.SkipNamed {
		names = append(names, d.VM)
	}
	return names
}

// disksToSkip returns all disk names of each selected VM for which a job skips any disk.
func disksToSkip(selected map[subject]*bundle.BackupJob, bound Bindings, vms map[string]VM, share Share) map[string][]string {
	disks := map[string][]string{}
	for x, j := range selected {
		skips := slices.ContainsFunc(skipping(j), func(name string) bool { return bound.Means(j.Name, name, vms[x.vm]) })
		if !skips || disks[x.vm] != nil {
			continue
		}
		if names, known := share.Disks(vms[x.vm].Subject().Ref()); known {
			disks[x.vm] = append([]string{}, names...)
		}
	}
	return disks
}

// bindSkipped records which disk each number in skip-disks refers to. The caller holds s.mu.
func (s *Scheduler) bindSkipped(known map[subject]record) {
	for x, j := range s.selected {
		if r := known[x]; s.disks[x.vm] == nil && r.Skipped == "" && r.SkipError == "" {
			continue
		}
		s.records.update(x, func(r *record) { _, r.Skipped, r.SkipError = s.resolveSkipped(j, x.vm, r.Skipped) })
	}
}

// resolveSkipped returns the names of the disks that a job leaves out of a VM's backups. problem is set if the job
// names a disk that the VM does not have. The caller holds s.mu.
//
// A number in skip-disks is bound to the disk that had it when the number was first seen, so it never comes to
// mean another disk. before and bindings are the old and new bindings, as lines of NUMBER=NAME.
func (s *Scheduler) resolveSkipped(j *bundle.BackupJob, key, before string) (names []string, bindings, problem string) {
	v := s.vms[key]
	disks := s.disks[key] // nil if they are unknown
	for _, d := range j.SkipDisks {
		if !s.bound.Means(j.Name, d.VM, v) {
			continue
		}
		_, name, bound := strings.Cut("\n"+before, fmt.Sprintf("\n%d=", d.Disk))
		name, _, _ = strings.Cut(name, "\n")
		if !bound && disks == nil {
			continue
		} else if !bound && d.Disk < len(disks) {
			name = disks[d.Disk]
		}
		bindings += fmt.Sprintf("%d=%s\n", d.Disk, name)
		switch {
		case name == "":
			problem = fmt.Sprintf("%s:%d has named no volume, LUN or device; change skip-disks, which also takes %[1]s:VOLUME", v.Name, d.Disk)
		case slices.Contains(disks, name):
			names = append(names, name)
		case disks != nil:
			problem = fmt.Sprintf("%s:%d stands for %s, which it no longer has; change skip-disks, which also takes %[1]s:VOLUME", v.Name, d.Disk, name)
		}
	}
	for _, d := range j.SkipNamed {
		if !s.bound.Means(j.Name, d.VM, v) {
			continue
		}
		if slices.Contains(disks, d.Name) {
			names = append(names, d.Name)
		} else if disks != nil {
			problem = fmt.Sprintf("it has no disk %s; change skip-disks", d.Name)
		}
	}
	return names, bindings, problem
}
