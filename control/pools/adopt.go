package pools

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/config/settings"
	"ringo/control/fault"
	"ringo/control/task"
	"ringo/control/user/users"
	"ringo/internal/plural"
	"ringo/internal/vmid"
	"ringo/storage/clusterpool"
)

// StartAdopt takes a pool over from a cluster that is gone, and defines the HA VMs that last had its
// volumes, in a task. After a failure the pool keeps the LUNs that were taken, for another attempt.
func (p *Manager) StartAdopt(ctx context.Context, u users.User, name string, a v1.Adopt) (*task.Task, error) {
	if a.LUNs = p.withNumbers(a.LUNs...); areDisks(a.LUNs...) {
		return p.startAdoptLocal(u, name, a)
	}
	m, err := p.manager()
	if err != nil {
		return nil, err
	}
	luns, err := p.parseLUNs(a.LUNs)
	if err != nil {
		return nil, err
	}
	if known := m.State().Pools[name]; known != nil && !known.Adopting {
		return nil, errcode.Conflict.New("name: the cluster has a pool "+name+" already", "choose another name")
	}
	if err := p.checkName(ctx, u, name); err != nil {
		return nil, err
	}
	return p.Tasks.Start(u.Name, "adopt pool "+name, 0, func(ctx context.Context, t *task.Task) error {
		for _, l := range luns {
			if hasLUN(m, name, l) {
				continue
			}
			if err := p.add(ctx, u, m, name, l, v1.AddLUN{Adopt: true, RecoveryKey: a.RecoveryKey}); err != nil {
				return err
			}
		}
		if err := unlockAdopted(m, name, a.RecoveryKey); err != nil {
			return err
		}
		found, err := m.Adopt(ctx, name, a.Force)
		if err != nil {
			return err
		}
		lines := []string{fmt.Sprintf("%s: adopted, with %s", name, plural.Of(found.Volumes, "volume"))}
		for _, warning := range slices.Concat(found.Warnings, p.adoptionWarnings(name)) {
			lines = append(lines, "warning: "+warning)
		}
		lines = append(lines, p.defineAdopted(ctx, found)...)
		for _, vm := range slices.Sorted(maps.Keys(p.Cluster.Member.UnclaimedNVRAM(name))) {
			lines = append(lines, fmt.Sprintf("warning: the pool keeps the UEFI variables and TPM of VM %s; to use them, create that VM and protect it before its first start", vm))
		}
		t.SetResult(lines...)
		return nil
	})
}

// defineAdopted defines a stopped HA VM from the newest definition of each VM on the LUNs, and reports
// the result.
func (p *Manager) defineAdopted(ctx context.Context, found *clusterpool.Adoption) (lines []string) {
	seen, defined := map[string]bool{}, false
	names := map[string]string{} // by ID
	for _, text := range found.Definitions {
		d, err := bundle.ReadDefinition([]byte(text))
		if err != nil {
			d = &bundle.Definition{}
		}
		renamed := checkPoolName(member.WrittenVolumes(text), found.Carriers[text])
		identity := vmid.Identity(found.Identities[text])
		if id := string(identity.ID()); id != "" {
			if names[id] != "" && names[id] != d.Name { // an older header, from before a rename
				continue
			}
			names[id] = d.Name
		}
		switch _, absent := p.Node.VMs.Identity(d.Name); {
		case seen[d.Name]:
		case err == nil && absent == nil:
			err = errcode.Conflict.New("its name is taken", "")
		case err == nil && renamed != nil:
			err = renamed
		case err == nil:
			err = p.Cluster.Commit(ctx, func(ctx context.Context, m *member.Member) error {
				return m.Adopt(ctx, state.VM{Name: d.Name, Definition: text, Identity: identity})
			})
			if err == nil {
				lines, defined = append(lines, "VM "+d.Name+": defined, protected and stopped"), true
				if v := p.Cluster.Member.VM(d.Name); v != nil && v.NVRAM.Volume == 0 && settings.LineOf([]byte(text), "tpm") != 0 {
					lines = append(lines, fmt.Sprintf("warning: VM %s has no TPM state on these LUNs; BitLocker or LUKS may need a recovery key", d.Name))
				}
			}
		}
		seen[d.Name] = true
		if err != nil {
			lines = append(lines, fmt.Sprintf("warning: VM %s is not defined: %s", d.Name, fault.Summary(err)))
			continue
		}
		for _, volume := range found.Carriers[text] {
			if v := p.Cluster.Member.VM(d.Name); v != nil && !slices.Contains(v.Volumes, volume) {
				lines = append(lines, fmt.Sprintf("warning: VM %s has used the volume %s, which its definition does not name; check its disks before you start it", d.Name, volume))
			}
		}
	}
	if defined {
		lines = append(lines, "warning: the LUNs keep no priorities and placement rules; unless ringoctl cluster recover restores them, set them with ringoctl vm protect before you start the VMs")
	}
	return lines
}

// checkPoolName fails if a pool was adopted under another name than a VM's definition has for it. named lists the
// volumes that the definition writes to, and carriers the adopted volumes on which it was found.
//
// Such a VM must not be defined as it is: a pool with the old name may exist here, and hold somebody else's volumes.
// To change the definition would not suffice either, because the VM's snapshots name their volumes with the pool too.
func checkPoolName(named, carriers []string) error {
	if slices.ContainsFunc(carriers, func(volume string) bool { return slices.Contains(named, volume) }) {
		return nil
	}
	for _, adopted := range carriers {
		_, volume, _ := strings.Cut(adopted, "/")
		for _, former := range named {
			if pool, ok := strings.CutSuffix(former, "/"+volume); ok {
				return errcode.Conflict.New(fmt.Sprintf("its definition names the pool %s, but its volume %s is %s now; create the VM again with that volume", pool, former, adopted), "")
			}
		}
	}
	return nil
}
