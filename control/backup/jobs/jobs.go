package jobs

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/backup"
	"ringo/control/backup/catalog"
	"ringo/control/backup/restore"
	"ringo/control/backup/schedule"
	"ringo/control/cluster/overview"
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/user/users"
	"ringo/internal/limits"
	"ringo/node"
)

const jobsList = "backup-jobs"

// Jobs defines backup jobs, and reports their status.
type Jobs struct {
	*schedule.Scheduler
	Node        *node.Node
	Cluster     *peers.Cluster
	Overview    *overview.Collector
	Definitions *configuration.Definitions
	Tester      *restore.Tester
}

// List returns the definitions.
func (s *Jobs) List() (all []v1.BackupJob) {
	for _, j := range s.Node.Config.Bundle().BackupJobs {
		x := v1.BackupJob{
			Name: j.Name, Target: j.Target, VMs: j.VMs, Tags: j.Tags, ExceptTags: j.ExceptTags, Settings: &j.Settings, Every: catalog.FormatTime(j.Every), Zone: j.Zone.String(),
			KeepLast: j.Keep.Last, KeepDaily: j.Keep.Daily, KeepWeekly: j.Keep.Weekly, KeepMonthly: j.Keep.Monthly, KeepYearly: j.Keep.Yearly,
			Rate: j.Rate, WarnAfter: catalog.FormatTime(j.WarnAfter), VerifyWithin: catalog.FormatTime(j.VerifyWithin), TestEvery: catalog.FormatTime(j.TestEvery), TestPool: j.TestPool,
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

// Put adds or replaces a job.
func (s *Jobs) Put(ctx context.Context, u users.User, name string, j v1.BackupJob) (v1.Applied, error) {
	defer s.Wake()
	done, err := s.Definitions.Put(ctx, u, jobsList, name, j)
	if err != nil {
		return done, err
	}
	all := s.allVMs(ctx)
	for _, vm := range j.VMs {
		if !slices.ContainsFunc(all, func(v schedule.VM) bool { return v.Name == vm }) {
			done.Warnings = append(done.Warnings, "there is no VM "+vm+" now")
		}
	}
	for _, skipped := range j.SkipDisks {
		if vm, _, _ := strings.Cut(skipped, ":"); !slices.ContainsFunc(all, func(v schedule.VM) bool { return v.Name == vm }) {
			done.Warnings = append(done.Warnings, "skip-disks: there is no VM "+vm+" now")
		}
	}
	if len(j.Tags) > 0 && !slices.ContainsFunc(all, func(v schedule.VM) bool { return users.User{Tags: j.Tags}.Sees(v.Tags) }) {
		done.Warnings = append(done.Warnings, "no VM has the tag "+strings.Join(j.Tags, " or ")+" now")
	}
	return done, nil
}

// Delete removes a job. Its backups stay.
func (s *Jobs) Delete(ctx context.Context, u users.User, name string) (v1.Applied, error) {
	defer s.Wake()
	return s.Definitions.Delete(ctx, u, jobsList, name)
}

// RunNow has a job back up some of its VMs, or all, on whichever nodes have them.
func (s *Jobs) RunNow(ctx context.Context, name string, q v1.BackupRun) (v1.BackupsRequested, error) {
	jobs := s.Node.Config.Bundle().BackupJobs
	i := slices.IndexFunc(jobs, func(j bundle.BackupJob) bool { return j.Name == name })
	if i < 0 {
		return v1.BackupsRequested{}, errcode.NotFound.Suggest("there is no backup job "+limits.Quote(name), remedy.ListBackupJobs)
	}
	var selected []string
	for _, v := range append(s.allVMs(ctx), schedule.VM{Name: backup.SettingsName}) {
		if schedule.Selects(&jobs[i], v) {
			selected = append(selected, v.Name)
		}
	}
	for _, vm := range q.VMs {
		if !slices.Contains(selected, vm) {
			return v1.BackupsRequested{}, errcode.NotFound.Suggest(fmt.Sprintf("the job %s has no VM %s", name, limits.Quote(vm)), remedy.ListVMsOfJob)
		}
	}
	if len(q.VMs) > 0 {
		selected = q.VMs
	}
	if len(selected) == 0 {
		return v1.BackupsRequested{}, errcode.Conflict.New("the job "+name+" selects no VM", "")
	}
	return v1.BackupsRequested{VMs: selected}, s.Request(context.WithoutCancel(ctx), name, selected)
}

// Coverage returns the rows of Status, plus one row for each VM that no job backs up.
func (s *Jobs) Coverage(ctx context.Context) []v1.BackupStatus {
	all, jobs := s.Status(), s.Node.Config.Bundle().BackupJobs
	covered := map[string]bool{} // includes jobs in another node's ringo.yaml
	for _, x := range all {
		covered[x.VM] = true
	}
	for _, v := range s.allVMs(ctx) {
		if !covered[v.Name] && !s.Tester.IsCopy(v.Name) && !slices.ContainsFunc(jobs, func(j bundle.BackupJob) bool { return schedule.Selects(&j, v) }) {
			all = append(all, v1.BackupStatus{VM: v.Name, State: v1.BackupUncovered})
		}
	}
	return all
}

// allVMs returns the VMs of all nodes that answer. If the cluster's overview is unavailable, it returns this
// node's VMs.
func (s *Jobs) allVMs(ctx context.Context) (all []schedule.VM) {
	if c, err := s.Overview.Get(ctx, s.Cluster.SystemUser()); err == nil {
		for _, v := range c.VMs {
			all = append(all, schedule.VM{Name: v.Name, Tags: v.Tags})
		}
		return all
	}
	for _, v := range s.Node.VMs.List() {
		all = append(all, schedule.VM{Name: v.Name(), Tags: v.Latest().Tags})
	}
	return all
}
