package backupjob

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/node/health"
)

// Status describes each VM of each job, on all nodes, by VM and job.
func (s *Scheduler) Status() (all []v1.BackupStatus) {
	known, requests := s.records.all(), s.requests.All()
	for name := range requests { // the VM's node may not have seen the job yet
		if _, ok := known[subjectOf(name)]; !ok {
			known[subjectOf(name)] = record{}
		}
	}
	jobs := s.cfg.Host.Jobs()
	for x, r := range known {
		i := slices.IndexFunc(jobs, func(j bundle.BackupJob) bool { return j.Name == x.job })
		if i < 0 || s.leaving(x) {
			continue
		}
		if r.Target != jobs[i].Target {
			r = record{Node: r.Node, Since: time.Now().Unix()}
		}
		all = append(all, r.describe(&jobs[i], x.vm, requests[x.String()] != nil))
	}
	slices.SortFunc(all, func(a, b v1.BackupStatus) int { return cmp.Or(cmp.Compare(a.VM, b.VM), cmp.Compare(a.Job, b.Job)) })
	return all
}

// leaving reports whether this node is about to delete a record.
func (s *Scheduler) leaving(x subject) (yes bool) {
	s.locked(func() { _, yes = s.missing[x] })
	return yes
}

// LastBackup returns when a VM's last good backup by any job began; zero if there is none.
func (s *Scheduler) LastBackup(vm string) (made time.Time) {
	for _, j := range s.cfg.Host.Jobs() {
		if r, _ := s.records.get(subject{j.Name, vm}); r.Last != "" && r.Made > made.Unix() {
			made = time.Unix(r.Made, 0).UTC()
		}
	}
	return made
}

// Request has a job back up some VMs now, on whichever nodes have them.
func (s *Scheduler) Request(ctx context.Context, job string, vms []string) (err error) {
	defer s.Wake()
	value := []byte(rand.Text()[:6])
	for i := 0; i < len(vms) && err == nil; i++ {
		if name := (subject{job, vms[i]}).String(); i < len(vms)-1 {
			err = s.requests.SetLater(name, value)
		} else {
			_, err = s.requests.Set(ctx, name, value) // a node that is off gets it later; the status shows what is pending
		}
	}
	return err
}

// Forget takes note that a VM is deleted or renamed. A later VM of its name prunes none of its backups.
func (s *Scheduler) Forget(vm string) {
	for _, j := range s.cfg.Host.Jobs() {
		x := subject{j.Name, vm}
		s.locked(func() {
			if _, known := s.records.get(x); known {
				s.records.delete(x)
				s.dropRequest(x, s.request(x))
			}
			if delete(s.selected, x); s.runs[j.Name] != nil {
				s.runs[j.Name].abandonIfDeselected()
			}
		})
	}
}

// Deleted takes note that a backup is gone from a target.
func (s *Scheduler) Deleted(target, id string) {
	s.forgetLast(func(r record) bool { return r.Target == target && r.Last == id })
}

// Opened takes note of the repository that a target leads to now. The VMs whose backups are in another one
// are backed up at once.
func (s *Scheduler) Opened(ctx context.Context, target, owner string) {
	for job, vms := range s.forgetLast(func(r record) bool { return r.Target == target && r.Last != "" && r.Owner != owner }) {
		_ = s.Request(ctx, job, vms) // else they wait for their time
	}
}

// forgetLast removes the last backup from some records, and returns their VMs by job.
func (s *Scheduler) forgetLast(gone func(record) bool) map[string][]string {
	vms := map[string][]string{}
	for x, r := range s.records.all() {
		if gone(r) {
			s.records.update(x, func(r *record) { r.Last = "" })
			vms[x.job] = append(vms[x.job], x.vm)
		}
	}
	return vms
}

// Problems returns those of the VMs that this node backs up.
func (s *Scheduler) Problems() (all []health.Problem) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.targets)) {
		if why := s.targets[name].problem; why != "" {
			all = append(all, health.Warningf(health.Backup, "backup-target "+name, "the backup target %s cannot be used: %s", name, why).OfCluster())
		}
	}
	byName := func(a, b subject) int { return cmp.Compare(a.String(), b.String()) }
	watched := maps.Clone(s.selected)
	maps.Copy(watched, s.stranded)
	for _, x := range slices.SortedFunc(maps.Keys(watched), byName) {
		if p, ok := s.problemOf(x, watched[x]); ok {
			all = append(all, p.OfCluster())
		}
	}
	for _, x := range slices.SortedFunc(maps.Keys(s.unserved), byName) {
		if time.Since(s.unserved[x]) >= adoptionTime {
			all = append(all, health.Warningf(health.Backup, "vm "+x.vm, "the job %s names the VM %s, but no node backs that up; if it was renamed or deleted, change the job", x.job, x.vm).OfCluster())
		}
	}
	if n := s.records.unstored(); n > 0 {
		all = append(all, health.Warningf(health.Backup, "", "node.state has no room for %d records of backups; other nodes do not see them, and a restart loses them", n))
	}
	return all
}

func (s *Scheduler) problemOf(x subject, j *bundle.BackupJob) (p health.Problem, ok bool) {
	object, what := "vm "+x.vm, "the VM "+x.vm
	if x.vm == backup.SettingsName {
		object, what = "settings", "the settings"
	}
	r, known := s.records.get(x)
	switch {
	case !known:
	case r.overdue(j) && r.Last == "":
		return health.Criticalf(health.Backup, object, "the job %s has not made a backup of %s yet%s", x.job, what, because(r.Error)), true
	case r.overdue(j):
		made := time.Unix(r.Made, 0).In(j.Zone).Format("2006-01-02 15:04 MST")
		return health.Criticalf(health.Backup, object, "the last backup of %s by the job %s is from %s%s", what, x.job, made, because(r.Error)), true
	case r.Failures > 1:
		return health.Warningf(health.Backup, object, "the job %s cannot back up %s%s", x.job, what, because(r.Error)), true
	case r.PruneError != "" && r.Error == "":
		return health.Warningf(health.Backup, object, "the job %s cannot delete old backups of %s%s", x.job, what, because(r.PruneError)), true
	}
	return p, false
}

func because(why string) string {
	if why == "" {
		return ""
	}
	return ": " + why
}
