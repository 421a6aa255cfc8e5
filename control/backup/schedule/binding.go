package schedule

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/api/bundle"
	"ringo/control/backup"
	"ringo/internal/vmid"
)

// A job's definition names VMs, in vms and in skip-disks. A binding records which VM such a name means, so that the
// job follows a rename. It outlasts the VM, so that a later VM of the name does not inherit the job's choices.
//
// A name without a binding means the VMs that have the name, and their nodes then bind it. Below level 0.5 there are
// no bindings.

// mention is a VM's name in a job's definition.
type mention struct{ job, name string }

// binding is stored under JOB/NAME/ID. Namesakes thus have one each.
type binding struct {
	Node string `json:"n"`  // the node that has, or last had, the VM. It deletes the binding when the job drops the name
	Name string `json:"vm"` // the VM's present name
}

func (m mention) key(id string) string { return m.job + "/" + m.name + "/" + id }

// Bindings has the bindings of each mention, by the VM's ID.
type Bindings map[mention]map[string]binding

// Bindings returns the present bindings of all jobs.
func (s *Scheduler) Bindings() Bindings {
	all := Bindings{}
	for key, text := range s.bindings.All() {
		var b binding
		if parts := strings.Split(key, "/"); len(parts) == 3 && json.Unmarshal(text, &b) == nil {
			all.set(mention{parts[0], parts[1]}, parts[2], b)
		}
	}
	return all
}

func (all Bindings) set(m mention, id string, b binding) {
	if all[m] == nil {
		all[m] = map[string]binding{}
	}
	all[m][id] = b
}

// Means reports whether a name in a job's definition means a VM.
func (all Bindings) Means(job, name string, v VM) bool {
	bound := all[mention{job, name}]
	if len(bound) == 0 {
		return v.Name == name
	}
	if v.Identity.ID == "" { // its node does not answer, or has not raised its level yet
		return slices.ContainsFunc(slices.Collect(maps.Values(bound)), func(b binding) bool { return b.Name == v.Name })
	}
	_, ok := bound[v.Identity.ID]
	return ok
}

// Selects reports whether a job backs up a VM, or the settings.
func (all Bindings) Selects(j *bundle.BackupJob, v VM) bool {
	if v.Name == backup.SettingsName {
		return j.Settings
	}
	return j.Selects("", v.Tags) || slices.ContainsFunc(j.VMs, func(name string) bool { return all.Means(j.Name, name, v) })
}

// VMs returns the VMs to which a name in a job's definition is bound, with their last known names.
func (all Bindings) VMs(job, name string) (vms []vmid.Ref) {
	bound := all[mention{job, name}]
	for _, id := range slices.Sorted(maps.Keys(bound)) {
		vms = append(vms, vmid.Ref{ID: vmid.ID(id), Name: bound[id].Name})
	}
	return vms
}

// mentioned returns the names of VMs in a job's definition.
func mentioned(j *bundle.BackupJob) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(j.VMs, skipping(j)))))
}

// Bind replaces the bindings of a job. vms has the VMs that each name means. The warnings name the nodes that have not
// stored the result.
func (s *Scheduler) Bind(ctx context.Context, job string, vms map[string][]vmid.Ref) (warnings []string, err error) {
	defer s.Wake()
	values := map[string][]byte{}
	for name, refs := range vms {
		for _, vm := range refs {
			values[mention{job, name}.key(string(vm.ID))], _ = json.Marshal(binding{s.cfg.Node, vm.Name}) // it cannot fail
		}
	}
	last := ""
	s.locked(func() {
		for key := range s.bindings.All() {
			if strings.HasPrefix(key, job+"/") && values[key] == nil {
				s.bindings.DeleteLater(key)
			}
		}
		for key, value := range values {
			err, last = cmp.Or(err, s.bindings.SetLater(key, value)), key
		}
	})
	if err != nil || last == "" {
		return nil, err
	}
	return s.bindings.Set(ctx, last, values[last]) // it also sends the others
}

// bind binds the names that mean this node's VMs, and keeps the VMs' names in the bindings current. The caller holds
// s.mu.
func (s *Scheduler) bind(jobs []bundle.BackupJob, known map[subject]record, share Share) Bindings {
	all := s.Bindings()
	for i := range jobs {
		for _, name := range mentioned(&jobs[i]) {
			m := mention{jobs[i].Name, name}
			var meant []VM
			for _, v := range share.VMs {
				if v.Identity.ID != "" && (all.Means(m.job, name, v) || awaitsConversion(known, m, v)) {
					meant = append(meant, v)
				}
			}
			for _, v := range meant {
				s.setBinding(all, m, v)
			}
		}
	}
	s.releaseUnmentioned(all, jobs, share)
	return all
}

// awaitsConversion reports whether a job has backed a VM up under a name, before the VM got its ID.
func awaitsConversion(known map[subject]record, m mention, v VM) bool {
	_, old := known[subject{m.job, m.name}]
	_, converted := known[subject{m.job, v.key()}]
	return v.Identity.Claim.Name == m.name && old && !converted
}

func (s *Scheduler) setBinding(all Bindings, m mention, v VM) {
	id, b := v.Identity.ID, binding{s.cfg.Node, v.Name}
	last, bound := all[m][id]
	if last == b {
		return
	}
	// A definition that gains the VM's present name no longer means the VM by a former one.
	if !bound && m.name == v.Name {
		for _, former := range v.Identity.FormerNames {
			if old := (mention{m.job, former}); all[old][id] != (binding{}) {
				delete(all[old], id)
				s.bindings.DeleteLater(old.key(id))
			}
		}
	}
	all.set(m, id, b)
	text, _ := json.Marshal(b)               // it cannot fail
	_ = s.bindings.SetLater(m.key(id), text) // it is tried again, and Problems reports that the tables are full
}

// releaseUnmentioned deletes the bindings of names that their jobs no longer have. It waits first, since a binding
// may arrive before its job.
func (s *Scheduler) releaseUnmentioned(all Bindings, jobs []bundle.BackupJob, share Share) {
	used := map[mention]bool{}
	for i := range jobs {
		for _, name := range mentioned(&jobs[i]) {
			used[mention{jobs[i].Name, name}] = true
		}
	}
	before := s.unmentioned
	s.unmentioned = map[mention]time.Time{}
	for m, bound := range all {
		if used[m] || share.Unsure {
			continue
		}
		s.unmentioned[m] = cmp.Or(before[m], time.Now())
		for id, b := range bound {
			if time.Since(s.unmentioned[m]) >= departureTime && (b.Node == s.cfg.Node || share.Departed(b.Node)) {
				s.bindings.DeleteLater(m.key(id))
			}
		}
	}
}
