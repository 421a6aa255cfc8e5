package schedule

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/control/backup"
	"ringo/internal/vmid"
)

// The methods of this file are called with Scheduler.mu.

func selection(jobs []bundle.BackupJob, bound Bindings, vms []VM) map[subject]*bundle.BackupJob {
	all := map[subject]*bundle.BackupJob{}
	for i := range jobs {
		for _, v := range vms {
			if bound.Selects(&jobs[i], v) {
				all[subject{jobs[i].Name, v.key()}] = &jobs[i]
			}
		}
	}
	return all
}

// base names the snapshots that a VM has for a target.
type base struct {
	vm    vmid.Ref
	owner string
}

// convert gives a VM that has got its ID the records and requests that are filed under its name. It adds them to known.
//
// The old record stays until retire deletes it, since a namesake on another node has shared it.
func (s *Scheduler) convert(known map[subject]record) {
	for x := range s.selected {
		v := s.vms[x.vm]
		if v.Identity.ID == "" {
			continue
		}
		_, converted := known[x]
		if old, ok := known[subject{x.job, v.Identity.Claim.Name}]; ok && !converted {
			old.Name = v.Name
			known[x] = old
			s.records.update(x, func(r *record) { *r = old })
		}
		byName := subject{x.job, v.Name}
		if request := s.request(byName); request != nil && s.requests.SetLater(x.String(), request) == nil {
			s.dropRequest(byName, request)
		}
	}
}

// adopt gives each selected subject a record of this node. It returns the bases for earlier targets.
func (s *Scheduler) adopt(known map[subject]record) (unused []base) {
	for x, j := range s.selected {
		running := s.runs[x.job] != nil && s.runs[x.job].vm == x.vm
		name := ""
		if v := s.vms[x.vm]; v.Identity.ID != "" {
			name = v.Name
		}
		if r := known[x]; r.Node == s.cfg.Node && r.Target == j.Target && r.Running == running && r.Name == name {
			continue
		}
		s.records.update(x, func(r *record) {
			if r.Target != j.Target {
				unused = append(unused, s.unusedBase(x, *r)...)
				*r = record{Skipped: r.Skipped, Target: j.Target, Since: time.Now().Unix()}
				if name == "" {
					r.Series = strings.ToLower(rand.Text()[:6])
				}
			}
			r.Node, r.Name, r.Running = s.cfg.Node, name, running
		})
	}
	return unused
}

// retire deletes the records whose job or VM is gone, and returns the bases that are of no more use.
func (s *Scheduler) retire(known map[subject]record, jobs []bundle.BackupJob, share Share) (unused []base) {
	here := map[string]bool{}
	for _, v := range share.VMs {
		here[v.key()] = true
	}
	missing := map[subject]time.Time{}
	s.stranded = map[subject]*bundle.BackupJob{}
	for x, r := range known {
		i := slices.IndexFunc(jobs, func(j bundle.BackupJob) bool { return j.Name == x.job })
		if deselected := i >= 0 && here[x.vm]; s.selected[x] != nil || share.Unsure || r.Node != s.cfg.Node && !deselected && !share.Departed(r.Node) {
			continue
		}
		if i >= 0 && !here[x.vm] && share.Elsewhere(x.vm) { // its node may lack the job
			s.stranded[x] = &jobs[i]
			continue
		}
		// The wait also covers a job that is removed and added again, or that this node has not heard of yet.
		if missing[x] = cmp.Or(s.missing[x], time.Now()); time.Since(missing[x]) >= departureTime {
			s.records.delete(x)
			s.dropRequest(x, s.request(x))
			if here[x.vm] {
				unused = append(unused, s.unusedBase(x, r)...)
			}
		}
	}
	s.missing = missing
	return unused
}

// noteUnserved finds the VMs that a job names and no node has a record of. The node with the settings does that.
func (s *Scheduler) noteUnserved(jobs []bundle.BackupJob, share Share) {
	before := s.unserved
	s.unserved = map[mention]time.Time{}
	if !slices.ContainsFunc(share.VMs, func(v VM) bool { return v.Name == backup.SettingsName }) {
		return
	}
	for _, j := range jobs {
		served := func(vm vmid.Ref) bool {
			x := subject{j.Name, vm.Key()}
			return s.records.has(x) || s.selected[x] != nil
		}
		for _, name := range j.VMs {
			vms := s.bound.VMs(j.Name, name)
			if len(vms) == 0 {
				vms = []vmid.Ref{{Name: name}}
			}
			if !slices.ContainsFunc(vms, served) {
				m := mention{j.Name, vms[0].Name}
				s.unserved[m] = cmp.Or(before[m], time.Now())
			}
		}
	}
}

// unusedBase returns the base of a record, unless a job still backs the VM up to its target.
func (s *Scheduler) unusedBase(x subject, r record) []base {
	if r.Owner == "" || len(s.jobsFor(x.vm, r.Target)) > 0 {
		return nil
	}
	return []base{{s.vms[x.vm].Subject().Ref(), r.Owner}}
}

// forget drops what is kept in memory about subjects and targets that this node has no work for.
func (s *Scheduler) forget(jobs []bundle.BackupJob) {
	maps.DeleteFunc(s.retries, func(x subject, _ *backoff) bool { return s.selected[x] == nil })
	used := map[string]bool{}
	for _, j := range s.selected {
		used[j.Target] = true
	}
	for name, t := range s.targets {
		if !used[name] {
			t.problem = "" // nothing would clear it
		}
		if !slices.ContainsFunc(jobs, func(j bundle.BackupJob) bool { return j.Target == name }) && len(s.runs) == 0 {
			delete(s.targets, name)
		}
	}
}

// jobsFor returns the jobs that back a VM of this node up to a target.
func (s *Scheduler) jobsFor(vm, target string) (all []*bundle.BackupJob) {
	for x, j := range s.selected {
		if x.vm == vm && j.Target == target {
			all = append(all, j)
		}
	}
	return all
}

// dueIn returns the keys of the VMs that a job should back up now. VMs that a user has requested come first, and then the VMs
// with the oldest last backup.
func (s *Scheduler) dueIn(j *bundle.BackupJob) (vms []string) {
	order := map[string]int64{}
	for x := range s.selected {
		if x.job != j.Name {
			continue
		}
		r, _ := s.records.get(x)
		if s.request(x) != nil {
			order[x.vm] = -1
		} else if r.due(j) && s.retries[x].over(false) {
			order[x.vm] = r.Made
		}
	}
	return slices.SortedFunc(maps.Keys(order), func(a, b string) int {
		return cmp.Or(cmp.Compare(order[a], order[b]), cmp.Compare(s.vms[a].Name, s.vms[b].Name), cmp.Compare(a, b))
	})
}

func (s *Scheduler) anyRequested(j *bundle.BackupJob) bool {
	for name := range s.requests.All() {
		if x := subjectOf(name); x.job == j.Name && s.selected[x] != nil {
			return true
		}
	}
	return false
}

// request returns the pending request for a subject, or nil.
func (s *Scheduler) request(x subject) []byte {
	value, _ := s.requests.Get(x.String())
	return value
}

// dropRequest ends a request, unless a user has made another since.
func (s *Scheduler) dropRequest(x subject, served []byte) {
	if served != nil && bytes.Equal(served, s.request(x)) {
		s.requests.DeleteLater(x.String())
	}
}
