package owners

import (
	"context"
	"reflect"
	"slices"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/user/users"
)

// A revert or a restore gives a VM an earlier definition. Since then, an administrator may have removed a disk,
// device or network from the VM, and given it to another. The checks in this file keep an owner from getting it
// back that way.

// CheckRevert prevents an owner from reverting to a snapshot that would give the VM resources which the owner may
// not have.
func (m *Manager) CheckRevert(ctx context.Context, u users.User, name, snapshot string) error {
	if !isOwner(u) {
		return nil
	}
	then, parts, err := m.Node.Snapshots.Preview(name, snapshot)
	if err != nil {
		return err
	}
	sizes, replaced := sizesOf(m.Volumes.List()), map[string]uint64{}
	for volume, part := range parts {
		replaced[volume] = sizes[part]
	}
	return m.checkRollback(ctx, u, then, replaced)
}

// checkRestore prevents an owner from restoring a backup that would give the VM resources which the owner may not
// have.
func (m *Manager) checkRestore(ctx context.Context, u users.User, target string, r v1.TargetRestore) error {
	if !isOwner(u) {
		return nil
	}
	plan, err := m.Restores.Plan(ctx, u, target, r)
	if err != nil {
		return err
	}
	b, err := m.Targets.FindVM(ctx, target, r.Backup)
	if err != nil {
		return err
	}
	then, err := m.Node.VMs.Validate(r.Name, []byte(plan.Text))
	if err != nil {
		return err
	}
	replaced := map[string]uint64{}
	for i, d := range b.Disks() {
		replaced[plan.Volumes[i]] = d.Size
	}
	return m.checkRollback(ctx, u, then, replaced)
}

// checkRollback checks whether an owner may return a VM to the earlier definition then. replaced gives the sizes
// of the volumes that will receive the VM's own earlier data.
func (m *Manager) checkRollback(ctx context.Context, u users.User, then *bundle.VM, replaced map[string]uint64) error {
	now := m.Node.VMs.Stored(then.Name)
	if now == nil {
		return forbid("this node cannot read the definition of " + then.Name)
	}
	var quota v1.Quota
	if account := m.Users.Keys().User(u.Name); account != nil {
		quota = account.Quota
	}
	if what := m.regained(now, then, replaced, quota); what != "" {
		return forbid("that would give the VM " + then.Name + " the " + what + ", which it no longer has in that way")
	}
	sizes := sizesOf(m.Volumes.List())
	had, gets := resourcesOf(now, sizes, nil), resourcesOf(then, sizes, replaced)
	more := v1.Resources{VCPUs: max(gets.VCPUs-had.VCPUs, 0), Memory: gets.Memory - min(had.Memory, gets.Memory), Space: gets.Space - min(had.Space, gets.Space)}
	if quota == (v1.Quota{}) || more == (v1.Resources{}) {
		return nil
	}
	q, err := m.Usage(ctx, u)
	if err != nil {
		return err
	}
	return admit(q, more)
}

// regained names a disk, device or network to which the definition then has access and now does not. It returns ""
// if there is none.
func (m *Manager) regained(now, then *bundle.VM, replaced map[string]uint64, quota v1.Quota) string {
	for _, k := range then.DisksAndMedia() {
		_, own := replaced[k.Volume]
		has := slices.ContainsFunc(now.DisksAndMedia(), func(o bundle.Disk) bool { return o.Source() == k.Source() && (k.ReadOnly || !o.ReadOnly) })
		if k.Share != "" && !has && !m.Library.HasISO(context.Background(), k.Share) {
			return k.Source()
		}
		if k.Name()+k.Backup != "" && !own && !has && !(k.ReadOnly && slices.Contains(m.isoVolumes(), k.Volume)) {
			return k.Source()
		}
	}
	for _, volume := range then.BootVolumes() {
		if !slices.Contains(now.BootVolumes(), volume) {
			return "volume " + volume
		}
	}
	for _, a := range then.USB {
		if !slices.Contains(now.USB, a) {
			return "USB device " + a.String()
		}
	}
	for _, a := range then.PCI {
		if !slices.Contains(now.PCI, a) {
			return "PCI device " + a.Device
		}
	}
	for _, nic := range then.NICs {
		allowed := slices.Clone(now.NICs)
		if checkNetwork(quota, nic.Network) == nil && !slices.ContainsFunc(now.NICs, isRestricted) {
			allowed = append(allowed, bundle.NIC{Network: nic.Network})
		}
		if !slices.ContainsFunc(allowed, func(o bundle.NIC) bool { return sameAccess(o, nic) }) {
			return "network " + nic.Network
		}
	}
	return ""
}

// isRestricted reports whether an administrator has limited what a NIC may send or receive.
func isRestricted(n bundle.NIC) bool { return len(n.Firewall)+len(n.Addresses) > 0 }

// sameAccess reports whether two NICs reach the same peers.
func sameAccess(a, b bundle.NIC) bool {
	a.Slot = b.Slot
	a.Model = b.Model
	a.MAC = b.MAC
	a.Rate = b.Rate
	return reflect.DeepEqual(a, b)
}

func resourcesOf(d *bundle.VM, sizes, replaced map[string]uint64) v1.Resources {
	r := v1.Resources{VCPUs: d.VCPUs, Memory: d.Memory}
	for _, k := range d.Disks {
		size, ok := replaced[k.Volume]
		if !ok {
			size = sizes[k.Volume]
		}
		r.Space += size
	}
	return r
}
