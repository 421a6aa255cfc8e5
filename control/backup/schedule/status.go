package schedule

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/backup"
	"ringo/internal/vmid"
)

// Status describes each VM of each job, on all nodes, by VM and job.
func (s *Scheduler) Status() []v1.BackupStatus { return s.rows(s.records.all(), s.requests.All()) }

// OwnStatus returns the rows of Status that are about the VMs that this node backs up.
func (s *Scheduler) OwnStatus() []v1.BackupStatus {
	known := s.records.of(s.cfg.Node)
	return s.rows(known, s.requestsOf(slices.Collect(maps.Keys(known))))
}

// requestsOf returns the pending requests of some subjects, by their names in the table.
func (s *Scheduler) requestsOf(subjects []subject) map[string][]byte {
	requests := map[string][]byte{}
	for _, x := range subjects {
		if value := s.request(x); value != nil {
			requests[x.String()] = value
		}
	}
	return requests
}

// rows describes some records and requests, by VM and job. It changes known.
func (s *Scheduler) rows(known map[subject]record, requests map[string][]byte) (all []v1.BackupStatus) {
	dropConverted(known)
	addRequested(known, requests)
	jobs := s.cfg.Jobs()
	for x, r := range known {
		i := slices.IndexFunc(jobs, func(j bundle.BackupJob) bool { return j.Name == x.job })
		if i < 0 || s.leaving(x) {
			continue
		}
		if r.Target != jobs[i].Target {
			r = record{Node: r.Node, Name: r.Name, Since: time.Now().Unix()}
		}
		all = append(all, r.describe(&jobs[i], x, requests[x.String()] != nil))
	}
	slices.SortFunc(all, func(a, b v1.BackupStatus) int {
		return cmp.Or(cmp.Compare(a.VM, b.VM), cmp.Compare(a.Job, b.Job), cmp.Compare(a.VMID, b.VMID))
	})
	return all
}

// addRequested adds an empty record for each request whose VM's node has not seen the job yet.
func addRequested(known map[subject]record, requests map[string][]byte) {
	for name, value := range requests {
		x := subjectOf(name)
		if _, ok := known[x]; ok {
			continue
		}
		var r record
		if _, vm, _ := strings.Cut(string(value), " "); vm != x.vm {
			r.Name = vm
		}
		known[x] = r
	}
}

// StatusOf returns the rows of Status that are about one VM.
func (s *Scheduler) StatusOf(v *v1.VM) (own []v1.BackupStatus) {
	subjects := subjectsOf(s.cfg.Jobs(), cmp.Or(v.ID, v.Name), v.Claim.Name)
	known := map[subject]record{}
	s.addRecords(known, subjects)
	for _, x := range s.rows(known, s.requestsOf(subjects)) {
		unconverted := x.VMID == "" && x.VM == v.Claim.Name
		if unconverted || cmp.Or(x.VMID, x.VM) == cmp.Or(v.ID, v.Name) {
			x.VM = v.Name // the record may not have heard of a rename yet
			own = append(own, x)
		}
	}
	return own
}

// dropConverted removes the records that have a successor under a VM's ID.
func dropConverted(known map[subject]record) {
	converted := map[string]bool{}
	for _, r := range known {
		if r.Name != "" && r.Series != "" {
			converted[r.Series] = true
		}
	}
	maps.DeleteFunc(known, func(_ subject, r record) bool { return r.Name == "" && converted[r.Series] })
}

// leaving reports whether this node is about to delete a record.
func (s *Scheduler) leaving(x subject) (yes bool) {
	s.locked(func() { _, yes = s.missing[x] })
	return yes
}

// lastOf returns the record with a VM's most recent backup, among all jobs. An undamaged backup is preferred to a
// newer damaged one.
func (s *Scheduler) lastOf(vm vmid.Ref, claim v1.VMClaim) (last record) {
	for _, j := range s.cfg.Jobs() {
		r, ok := s.records.get(subject{j.Name, vm.Key()})
		if !ok {
			r, _ = s.records.get(subject{j.Name, claim.Name}) // it may not be converted yet
		}
		if r.Last != "" && (last.Last == "" || last.LastDamaged && !r.LastDamaged || last.LastDamaged == r.LastDamaged && r.Made > last.Made) {
			last = r
		}
	}
	return last
}

// Describe fills in the fields of x about the VM's last backup.
func (s *Scheduler) Describe(x *v1.VM) {
	r := s.lastOf(backup.SubjectOf(x).Ref(), x.Claim)
	x.LastBackup = timeOf(r.Made)
	x.BackupDamaged = r.LastDamaged
	x.LastVerified = timeOf(r.Verified)
	x.VerifiedPercent = r.verifiedPercent()
}

// Request makes a job back up the given VMs now, on whichever nodes have them.
func (s *Scheduler) Request(ctx context.Context, job string, vms []vmid.Ref) error {
	return s.RequestWithNotes(ctx, job, vms, "")
}

// RequestWithNotes is Request for backups that get other notes than the job's.
func (s *Scheduler) RequestWithNotes(ctx context.Context, job string, vms []vmid.Ref, notes string) (err error) {
	defer s.Wake()
	tag := rand.Text()[:6]
	if notes != "" || slices.ContainsFunc(s.cfg.Jobs(), func(j bundle.BackupJob) bool { return j.Name == job && j.Summary != "" }) {
		err = s.storeRun(job, tag, notes) // first, so that no node sees a request without it
	}
	for i := 0; i < len(vms) && err == nil; i++ {
		name := (subject{job, vms[i].Key()}).String()
		value := []byte(tag + " " + vms[i].Name) // Status needs the name until there is a record
		if i < len(vms)-1 {
			err = s.requests.SetLater(name, value)
		} else {
			_, err = s.requests.Set(ctx, name, value) // a node that is off gets it later; the status shows what is pending
		}
	}
	return err
}

// Forget drops the records of a deleted VM at once. key is its vmid.Ref.Key. Below level 0.5 that is its name, which a
// rename gives up too; a later VM of the name would otherwise continue the series, and prune its backups.
func (s *Scheduler) Forget(key string) {
	for _, j := range s.cfg.Jobs() {
		x := subject{j.Name, key}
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
func (s *Scheduler) forgetLast(gone func(record) bool) map[string][]vmid.Ref {
	vms := map[string][]vmid.Ref{}
	for x, r := range s.records.all() {
		if gone(r) {
			s.records.update(x, func(r *record) { r.Last, r.LastDamaged = "", false })
			vms[x.job] = append(vms[x.job], r.ref(x))
		}
	}
	return vms
}

// updateAll applies change to the chosen records of the jobs that use a target.
func (s *Scheduler) updateAll(target string, chosen func(subject, record) bool, change func(subject, *record)) {
	for x, r := range s.records.all() {
		if r.Target == target && chosen(x, r) {
			s.records.update(x, func(r *record) { change(x, r) })
		}
	}
}
