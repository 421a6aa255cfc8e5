package control

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backupjob"
	"ringo/control/fault"
	"ringo/internal/limits"
)

const jobsList = "backup-jobs"

// BackupJobs defines the jobs, and shows how far they are.
type BackupJobs struct {
	*env
	*backupjob.Scheduler
	definitions *Definitions
	overview    *Overview
	tests       *BackupTests
}

// List returns the definitions.
func (s *BackupJobs) List() (all []v1.BackupJob) {
	for _, j := range s.node.Config.Bundle().BackupJobs {
		x := v1.BackupJob{
			Name: j.Name, Target: j.Target, VMs: j.VMs, Tags: j.Tags, ExceptTags: j.ExceptTags, Settings: &j.Settings, Every: formatTime(j.Every), Zone: j.Zone.String(),
			KeepLast: j.Keep.Last, KeepDaily: j.Keep.Daily, KeepWeekly: j.Keep.Weekly, KeepMonthly: j.Keep.Monthly, KeepYearly: j.Keep.Yearly,
			Rate: j.Rate, WarnAfter: formatTime(j.WarnAfter), VerifyWithin: formatTime(j.VerifyWithin), TestEvery: formatTime(j.TestEvery), TestPool: j.TestPool,
		}
		if j.NoVerify {
			x.VerifyWithin = "never"
		}
		for _, d := range j.SkipDisks {
			x.SkipDisks = append(x.SkipDisks, fmt.Sprintf("%s:%d", d.VM, d.Disk))
		}
		for _, d := range j.SkipNamed {
			x.SkipDisks = append(x.SkipDisks, d.VM+":"+d.Name)
		}
		for _, at := range j.At {
			x.At = append(x.At, time.Time{}.Add(at).Format("15:04"))
		}
		for _, day := range j.Days {
			x.Days = append(x.Days, strings.ToLower(day.String()[:3]))
		}
		all = append(all, x)
	}
	return all
}

// formatTime writes a duration as ringo.yaml takes it, in its largest whole unit; "" for 0.
func formatTime(d time.Duration) string {
	switch {
	case d == 0:
		return ""
	case d%(24*time.Hour) == 0:
		return fmt.Sprintf("%dd", d/(24*time.Hour))
	case d%time.Hour == 0:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d%time.Minute == 0:
		return fmt.Sprintf("%dm", d/time.Minute)
	}
	return d.String()
}

// Put adds or replaces a job.
func (s *BackupJobs) Put(ctx context.Context, u User, name string, j v1.BackupJob) (v1.Applied, error) {
	defer s.Wake()
	done, err := s.definitions.Put(ctx, u, jobsList, name, j)
	if err != nil {
		return done, err
	}
	all := s.allVMs(ctx)
	for _, vm := range j.VMs {
		if !slices.ContainsFunc(all, func(v backupjob.VM) bool { return v.Name == vm }) {
			done.Warnings = append(done.Warnings, "there is no VM "+vm+" now")
		}
	}
	for _, skipped := range j.SkipDisks {
		if vm, _, _ := strings.Cut(skipped, ":"); !slices.ContainsFunc(all, func(v backupjob.VM) bool { return v.Name == vm }) {
			done.Warnings = append(done.Warnings, "skip-disks: there is no VM "+vm+" now")
		}
	}
	if len(j.Tags) > 0 && !slices.ContainsFunc(all, func(v backupjob.VM) bool { return User{Tags: j.Tags}.Sees(v.Tags) }) {
		done.Warnings = append(done.Warnings, "no VM has the tag "+strings.Join(j.Tags, " or ")+" now")
	}
	return done, nil
}

// Delete removes a job. Its backups stay.
func (s *BackupJobs) Delete(ctx context.Context, u User, name string) (v1.Applied, error) {
	defer s.Wake()
	return s.definitions.Delete(ctx, u, jobsList, name)
}

// RunNow has a job back up some of its VMs, or all, on whichever nodes have them.
func (s *BackupJobs) RunNow(ctx context.Context, name string, q v1.BackupRun) (v1.BackupsRequested, error) {
	jobs := s.node.Config.Bundle().BackupJobs
	i := slices.IndexFunc(jobs, func(j bundle.BackupJob) bool { return j.Name == name })
	if i < 0 {
		return v1.BackupsRequested{}, fault.New(fault.NotFound, "there is no backup job "+limits.Quote(name), "ringoctl backup job list shows them")
	}
	var selected []string
	for _, v := range append(s.allVMs(ctx), backupjob.VM{Name: backup.SettingsName}) {
		if backupjob.Selects(&jobs[i], v) {
			selected = append(selected, v.Name)
		}
	}
	for _, vm := range q.VMs {
		if !slices.Contains(selected, vm) {
			return v1.BackupsRequested{}, fault.New(fault.NotFound, fmt.Sprintf("the job %s has no VM %s", name, limits.Quote(vm)), "ringoctl backup status shows its VMs")
		}
	}
	if len(q.VMs) > 0 {
		selected = q.VMs
	}
	if len(selected) == 0 {
		return v1.BackupsRequested{}, fault.New(fault.Conflict, "the job "+name+" selects no VM", "")
	}
	return v1.BackupsRequested{VMs: selected}, s.Request(context.WithoutCancel(ctx), name, selected)
}

// Coverage is Status with a row for each VM that no job takes.
func (s *BackupJobs) Coverage(ctx context.Context) []v1.BackupStatus {
	all, jobs := s.Status(), s.node.Config.Bundle().BackupJobs
	covered := map[string]bool{} // also by a job in the ringo.yaml of another node
	for _, x := range all {
		covered[x.VM] = true
	}
	for _, v := range s.allVMs(ctx) {
		if !covered[v.Name] && !s.tests.isCopy(v.Name) && !slices.ContainsFunc(jobs, func(j bundle.BackupJob) bool { return backupjob.Selects(&j, v) }) {
			all = append(all, v1.BackupStatus{VM: v.Name, State: v1.BackupUncovered})
		}
	}
	return all
}

// allVMs returns the VMs of the cluster's nodes that answer, or else those of this node.
func (s *BackupJobs) allVMs(ctx context.Context) (all []backupjob.VM) {
	if c, err := s.overview.Get(ctx, s.systemUser()); err == nil {
		for _, v := range c.VMs {
			all = append(all, backupjob.VM{Name: v.Name, Tags: v.Tags})
		}
		return all
	}
	for _, v := range s.node.VMs.List() {
		all = append(all, backupjob.VM{Name: v.Name(), Tags: v.Latest().Tags})
	}
	return all
}
