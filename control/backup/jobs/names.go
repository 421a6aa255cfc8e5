package jobs

import (
	"slices"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/backup/schedule"
	"ringo/internal/vmid"
)

// presentNames returns the present names of the VMs that a name in a job's definition means. It adds their IDs to the
// job. Namesakes get none, since their name stands for both.
func presentNames(j *v1.BackupJob, bound schedule.Bindings, name string) (names []string) {
	vms := bound.VMs(j.Name, name)
	if len(vms) == 0 {
		return []string{name}
	}
	if j.VMIDs == nil {
		j.VMIDs = map[string]string{}
	}
	for _, vm := range vms {
		if slices.Contains(names, vm.Name) {
			delete(j.VMIDs, vm.Name)
			continue
		}
		names = append(names, vm.Name)
		j.VMIDs[vm.Name] = string(vm.ID)
	}
	return names
}

// resolve returns the VMs that a name in a new definition means: the one with the given ID, or else the ones that have
// the name now. If there are none, the name keeps its meaning.
func resolve(all []schedule.VM, name string, id vmid.ID, before []vmid.Ref) (vms []vmid.Ref) {
	for _, v := range all {
		if ref := v.Subject().Ref(); ref.ID != "" && ref.Is(vmid.Ref{ID: id, Name: name}) {
			vms = append(vms, ref)
		}
	}
	switch {
	case len(vms) > 0:
		return vms
	case id != "":
		return []vmid.Ref{{ID: id, Name: name}}
	}
	return before
}

// exists reports whether one of the VMs that a name means is among all.
func exists(all []schedule.VM, name string, meant []vmid.Ref) bool {
	if len(meant) == 0 {
		meant = []vmid.Ref{{Name: name}}
	}
	return slices.ContainsFunc(all, func(v schedule.VM) bool { return slices.ContainsFunc(meant, v.Subject().Ref().Is) })
}

// missing returns the last known names of the VMs that a job names, and that are not among all.
func missing(j *bundle.BackupJob, bound schedule.Bindings, all []schedule.VM) (names []string) {
	for _, name := range j.VMs {
		switch meant := bound.VMs(j.Name, name); {
		case exists(all, name, meant):
		case len(meant) > 0:
			names = append(names, meant[0].Name)
		default:
			names = append(names, name)
		}
	}
	return names
}
