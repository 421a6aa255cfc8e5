package schedule

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
)

// Status describes each VM of each job, on all nodes, by VM and job.
func (s *Scheduler) Status() (all []v1.BackupStatus) {
	known, requests := s.records.all(), s.requests.All()
	for name := range requests { // the VM's node may not have seen the job yet
		if _, ok := known[subjectOf(name)]; !ok {
			known[subjectOf(name)] = record{}
		}
	}
	jobs := s.cfg.Jobs()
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

// lastOf returns the record with a VM's most recent backup, among all jobs. An undamaged backup is preferred to a
// newer damaged one.
func (s *Scheduler) lastOf(vm string) (last record) {
	for _, j := range s.cfg.Jobs() {
		r, _ := s.records.get(subject{j.Name, vm})
		if r.Last != "" && (last.Last == "" || last.LastDamaged && !r.LastDamaged || last.LastDamaged == r.LastDamaged && r.Made > last.Made) {
			last = r
		}
	}
	return last
}

// Describe fills in the fields of x about the VM's last backup.
func (s *Scheduler) Describe(x *v1.VM) {
	r := s.lastOf(x.Name)
	x.LastBackup = timeOf(r.Made)
	x.BackupDamaged = r.LastDamaged
	x.LastVerified = timeOf(r.Verified)
	x.VerifiedPercent = r.verifiedPercent()
}

// Request makes a job back up the given VMs now, on whichever nodes have them.
func (s *Scheduler) Request(ctx context.Context, job string, vms []string) (err error) {
	defer s.Wake()
	value := []byte(rand.Text()[:6])
	for i := 0; i < len(vms) && err == nil; i++ {
		name := (subject{job, vms[i]}).String()
		if i < len(vms)-1 {
			err = s.requests.SetLater(name, value)
		} else {
			_, err = s.requests.Set(ctx, name, value) // a node that is off gets it later; the status shows what is pending
		}
	}
	return err
}

// Forget takes note that a VM is deleted or renamed. A later VM of its name prunes none of its backups.
func (s *Scheduler) Forget(vm string) {
	for _, j := range s.cfg.Jobs() {
		x := subject{j.Name, vm}
		s.locked(func() {
			if _, known := s.records.get(x); known {
				s.records.delete(x)
				s.dropRequest(x, s.request(x))
			}
			delete(s.selected, x)
			if s.runs[j.Name] != nil {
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

// forgetLast clears the last backup in each record that gone selects, and returns the affected VMs by job.
func (s *Scheduler) forgetLast(gone func(record) bool) map[string][]string {
	vms := map[string][]string{}
	for x, r := range s.records.all() {
		if gone(r) {
			s.records.update(x, func(r *record) { r.Last, r.LastDamaged = "", false })
			vms[x.job] = append(vms[x.job], x.vm)
		}
	}
	return vms
}

// updateAll applies change to a VM's record in every job that uses the target.
func (s *Scheduler) updateAll(target, vm string, change func(subject, *record)) {
	for x, r := range s.records.all() {
		if x.vm == vm && r.Target == target {
			s.records.update(x, func(r *record) { change(x, r) })
		}
	}
}
