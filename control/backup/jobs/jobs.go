package jobs

import (
	"cmp"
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
	"ringo/control/fault"
	"ringo/control/user/users"
	"ringo/internal/limits"
	"ringo/internal/release"
	"ringo/internal/vmid"
	"ringo/node"
	"ringo/node/health"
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

// List returns the definitions, with the present names of their VMs.
func (s *Jobs) List() (all []v1.BackupJob) {
	bound := s.Bindings()
	for _, j := range s.Node.Config.Bundle().BackupJobs {
		x := v1.BackupJob{
			Name: j.Name, Target: j.Target, Tags: j.Tags, ExceptTags: j.ExceptTags, Settings: &j.Settings, Every: catalog.FormatTime(j.Every), Zone: j.Zone.String(),
			KeepLast: j.Keep.Last, KeepDaily: j.Keep.Daily, KeepWeekly: j.Keep.Weekly, KeepMonthly: j.Keep.Monthly, KeepYearly: j.Keep.Yearly,
			Rate: j.Rate, WarnAfter: catalog.FormatTime(j.WarnAfter), VerifyWithin: catalog.FormatTime(j.VerifyWithin), TestEvery: catalog.FormatTime(j.TestEvery), TestPool: j.TestPool,
			Notes: j.Notes, Summary: string(j.Summary), SummaryTo: j.SummaryTo,
		}
		if j.NoVerify {
			x.VerifyWithin = "never"
		}
		for _, name := range j.VMs {
			x.VMs = append(x.VMs, presentNames(&x, bound, name)...)
		}
		for _, d := range j.SkipDisks {
			for _, vm := range presentNames(&x, bound, d.VM) {
				x.SkipDisks = append(x.SkipDisks, fmt.Sprintf("%s:%d", vm, d.Disk))
			}
		}
		for _, d := range j.SkipNamed {
			for _, vm := range presentNames(&x, bound, d.VM) {
				x.SkipDisks = append(x.SkipDisks, vm+":"+d.Name)
			}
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

// Put adds or replaces a job, and binds the names in it to VMs.
func (s *Jobs) Put(ctx context.Context, u users.User, name string, j v1.BackupJob) (v1.Applied, error) {
	defer s.Wake()
	ids := j.VMIDs
	for vm, id := range ids {
		if !vmid.ID(id).Valid() {
			return v1.Applied{}, fault.Field("vm-ids", "%s: %s is not the ID of a VM", limits.Quote(vm), limits.Quote(id))
		}
	}
	j.VMIDs = nil // ringo.yaml has only the names
	before := s.Bindings()
	done, err := s.Definitions.Put(ctx, u, jobsList, name, j)
	if err != nil {
		return done, err
	}
	s.Overview.Invalidate()
	all := s.allVMs(ctx)
	meant := map[string][]vmid.Ref{}
	bind := func(vm, key string) {
		meant[vm] = resolve(all, vm, vmid.ID(ids[vm]), before.VMs(name, vm))
		if !exists(all, vm, meant[vm]) {
			done.Warnings = append(done.Warnings, key+"there is no VM "+vm+" now")
		}
	}
	for _, vm := range j.VMs {
		bind(vm, "")
	}
	for _, skipped := range j.SkipDisks {
		vm, _, _ := strings.Cut(skipped, ":")
		bind(vm, "skip-disks: ")
	}
	warnings, err := s.Bind(context.WithoutCancel(ctx), name, meant)
	if err != nil {
		warnings = []string{"the job goes by names, and does not follow a rename: " + fault.Summary(err)}
	}
	done.Warnings = append(done.Warnings, warnings...)
	if j.Summary != "" && j.Summary != "never" && len(j.SummaryTo) == 0 && !slices.ContainsFunc(s.Definitions.Current().Receivers, takesWarnings) {
		done.Warnings = append(done.Warnings, "no receiver of alerts has the severity warning, so the summary appears only in the history of alerts")
	}
	if len(j.Tags) > 0 && !slices.ContainsFunc(all, func(v schedule.VM) bool { return users.User{Tags: j.Tags}.Sees(v.Tags) }) {
		done.Warnings = append(done.Warnings, "no VM has the tag "+strings.Join(j.Tags, " or ")+" now")
	}
	return done, nil
}

func takesWarnings(r bundle.Receiver) bool {
	return r.Heartbeat == "" && r.Severity != string(health.Critical)
}

// Summaries returns the source of the jobs' summaries for the alerts.
func Summaries(s *schedule.Scheduler, d *configuration.Definitions) *schedule.Summaries {
	return &schedule.Summaries{Scheduler: s, IsShared: func(job string) bool { return d.IsShared(jobsList, job) }}
}

// Delete removes a job. Its backups stay.
func (s *Jobs) Delete(ctx context.Context, u users.User, name string) (v1.Applied, error) {
	defer s.Wake()
	done, err := s.Definitions.Delete(ctx, u, jobsList, name)
	if err == nil {
		_, err = s.Bind(ctx, name, nil)
	}
	return done, err
}

// RunNow has a job back up some of its VMs, or all, on whichever nodes have them.
func (s *Jobs) RunNow(ctx context.Context, name string, q v1.BackupRun) (v1.BackupsRequested, error) {
	jobs := s.Node.Config.Bundle().BackupJobs
	i := slices.IndexFunc(jobs, func(j bundle.BackupJob) bool { return j.Name == name })
	if i < 0 {
		return v1.BackupsRequested{}, errcode.NotFound.Suggest("there is no backup job "+limits.Quote(name), remedy.ListBackupJobs)
	}
	if err := s.checkNotes(q.Notes); err != nil {
		return v1.BackupsRequested{}, err
	}
	s.Overview.Invalidate()
	j, bound := &jobs[i], s.Bindings()
	selected := append(s.allVMs(ctx), schedule.VM{Name: backup.SettingsName})
	selected = slices.DeleteFunc(selected, func(v schedule.VM) bool { return !bound.Selects(j, v) })
	for _, vm := range q.VMs {
		if !slices.ContainsFunc(selected, func(v schedule.VM) bool { return v.Name == vm }) {
			return v1.BackupsRequested{}, errcode.NotFound.Suggest(fmt.Sprintf("the job %s has no VM %s", name, limits.Quote(vm)), remedy.ListVMsOfJob)
		}
	}
	answer := v1.BackupsRequested{VMIDs: map[string]string{}}
	if len(q.VMs) > 0 {
		selected = slices.DeleteFunc(selected, func(v schedule.VM) bool { return !slices.Contains(q.VMs, v.Name) })
	} else {
		answer.Missing = missing(j, bound, selected)
	}
	if len(selected) == 0 {
		return v1.BackupsRequested{}, errcode.Conflict.New("the job "+name+" selects no VM", "")
	}
	var refs []vmid.Ref
	for _, v := range selected {
		refs = append(refs, v.Subject().Ref())
		answer.VMs = append(answer.VMs, v.Name)
		if v.Identity.ID != "" {
			answer.VMIDs[v.Name] = v.Identity.ID
		}
	}
	return answer, s.RequestWithNotes(context.WithoutCancel(ctx), name, refs, q.Notes)
}

// checkNotes validates the notes of a run. A member of release 0.4 would make its backups without them.
func (s *Jobs) checkNotes(notes string) error {
	if notes == "" {
		return nil
	}
	if err := bundle.CheckBackupNotes(notes); err != nil {
		return fault.Field("notes", "%v", err)
	}
	return s.Node.Level().Require(release.Level05, "a run with notes")
}

// Coverage returns the rows of Status, plus one row for each VM that no job backs up.
func (s *Jobs) Coverage(ctx context.Context) []v1.BackupStatus {
	all, jobs := s.Status(), s.Node.Config.Bundle().BackupJobs
	covered := map[string]bool{} // includes jobs in another node's ringo.yaml
	for _, x := range all {
		covered[cmp.Or(x.VMID, x.VM)] = true
	}
	bound := s.Bindings()
	for _, v := range s.allVMs(ctx) {
		if !covered[v.Subject().Ref().Key()] && !s.Tester.IsCopy(v.Name) && !slices.ContainsFunc(jobs, func(j bundle.BackupJob) bool { return bound.Selects(&j, v) }) {
			all = append(all, v1.BackupStatus{VM: v.Name, VMID: v.Identity.ID, State: v1.BackupUncovered})
		}
	}
	return all
}

// allVMs returns the VMs of all nodes that answer. If the cluster's overview is unavailable, it returns this
// node's VMs.
func (s *Jobs) allVMs(ctx context.Context) (all []schedule.VM) {
	if c, err := s.Overview.Get(ctx, s.Cluster.SystemUser()); err == nil {
		for _, v := range c.VMs {
			all = append(all, schedule.VM{Name: v.Name, Identity: v1.VMIdentity{ID: v.ID}, Tags: v.Tags})
		}
		return all
	}
	for _, v := range s.Node.VMs.List() {
		all = append(all, schedule.VM{Name: v.Name(), Identity: v1.VMIdentity{ID: string(v.ID())}, Tags: v.Latest().Tags})
	}
	return all
}
