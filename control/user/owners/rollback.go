package owners

import (
	"context"
	"reflect"
	"slices"

	"ringo/api/bundle"
	v1 "ringo/api/v1"
	"ringo/control/snapshots"
	"ringo/control/user/users"
)

// An administrator's revert or restore gives a VM an earlier definition. An owner's does not, or it would undo whatever
// an administrator has changed since. It brings back the data under the present definition, which must have the devices
// that the data needs.

// rollbackKeys returns the keys that a user's revert or restore takes from the earlier definition; nil for all. An owner
// gets those that owners can change anyway.
func rollbackKeys(u users.User) []string {
	if !isOwner(u) {
		return nil
	}
	return []string{"memory", "cdroms"}
}

// CheckRevert checks an owner's revert to a snapshot. It returns the keys that the revert takes from the snapshot.
func (m *Manager) CheckRevert(ctx context.Context, u users.User, name string, to snapshots.Found) (keys []string, err error) {
	if !isOwner(u) {
		return nil, nil
	}
	then, err := m.Node.Snapshots.Preview(name, to.Stored)
	if err != nil {
		return nil, err
	}
	replaced := map[string]uint64{}
	for volume, part := range then.Volumes {
		replaced[volume] = m.Volumes.Size(part)
	}
	if err := m.checkRollback(ctx, u, then.Definition, replaced); err != nil {
		return nil, err
	}
	now := m.Node.VMs.Stored(name)
	for volume := range then.Volumes {
		if now == nil || !slices.ContainsFunc(now.Disks, func(k bundle.Disk) bool { return k.Volume == volume && !k.ReadOnly }) {
			return nil, errRegained(name, "volume "+volume)
		}
	}
	if then.HasMemory && (now == nil || !hardwareOf(now).Same(hardwareOf(then.Definition))) {
		return nil, forbid("the VM " + name + " has other hardware than the memory of the snapshot needs")
	}
	return rollbackKeys(u), nil
}

func errRegained(vm, what string) error {
	return forbid("that would give the VM " + vm + " the " + what + ", which it no longer has in that way")
}

// hardwareOf returns the part of a definition that a running guest depends on, apart from rollbackKeys.
func hardwareOf(d *bundle.VM) *bundle.VM {
	h := &bundle.VM{
		Machine: d.Machine, OS: d.OS, Firmware: d.Firmware, SecureBoot: d.SecureBoot, TPM: d.TPM,
		VCPUs: d.VCPUs, VCPUsMax: d.VCPUsMax, CPUID: d.CPUID, HyperV: d.HyperV, Nested: d.Nested,
		CoresPerSocket: d.CoresPerSocket, SecondSerialPort: d.SecondSerialPort,
		MemoryMax: d.MemoryMax, MemoryHotAdd: d.MemoryHotAdd,
		Kernel: d.Kernel, Initrd: d.Initrd, Modules: d.Modules, BootProtocol: d.BootProtocol,
		Agent: d.Agent, Vsock: d.Vsock, DebugExit: d.DebugExit, Console: bundle.VMConsole{Device: d.Console.Device},
		CDROMBus: d.CDROMBus, Unattend: d.Unattend, PCI: d.PCI, USB: d.USB,
	}
	if d.MemoryMin != 0 { // it has a balloon
		h.MemoryMin = 1
	}
	if d.Watchdog != "" {
		h.Watchdog = "any"
	}
	if d.CloudInit != nil {
		h.CloudInitSlot = d.SlotOfCloudInit()
	}
	for i, k := range d.Disks {
		k.Slot = d.DiskSlot(i)
		k.IOPS, k.Rate, k.Burst = 0, 0, 0
		k.OnError, k.NoSnapshot = "", false
		h.Disks = append(h.Disks, k)
	}
	for i, n := range d.NICs {
		h.NICs = append(h.NICs, bundle.NIC{Slot: d.NICSlot(i), Model: n.Model, Name: n.Name})
	}
	return h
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
	if what := m.lackedDevice(now, then, replaced); what != "" {
		return errRegained(then.Name, what)
	}
	had, gets := spaceOf(now, m.Volumes.Size, nil), spaceOf(then, m.Volumes.Size, replaced)
	more := v1.Resources{Memory: then.Memory - min(now.Memory, then.Memory), Space: gets - min(had, gets)}
	if quota == (v1.Quota{}) || more == (v1.Resources{}) {
		return nil
	}
	q, err := m.Usage(ctx, u)
	if err != nil {
		return err
	}
	return admit(q, more)
}

// lackedDevice names a disk, medium, firmware or network that the definition then has and now does not. It returns "" if
// there is none.
func (m *Manager) lackedDevice(now, then *bundle.VM, replaced map[string]uint64) string {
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
	if then.Firmware != now.Firmware || then.TPM != now.TPM || then.SecureBoot != now.SecureBoot { // its NVRAM comes back
		return "firmware"
	}
	for _, nic := range then.NICs {
		if !slices.ContainsFunc(now.NICs, func(o bundle.NIC) bool { return sameAccess(o, nic) }) {
			return "network " + nic.Network
		}
	}
	return ""
}

// sameAccess reports whether two NICs reach the same peers.
func sameAccess(a, b bundle.NIC) bool {
	a.Slot = b.Slot
	a.Model = b.Model
	a.MAC = b.MAC
	a.Rate = b.Rate
	return reflect.DeepEqual(a, b)
}

// spaceOf returns the size of a VM's volumes. replaced has those whose sizes change.
func spaceOf(d *bundle.VM, sizeOf func(volume string) uint64, replaced map[string]uint64) (space uint64) {
	for _, k := range d.Disks {
		size, ok := replaced[k.Volume]
		if !ok {
			size = sizeOf(k.Volume)
		}
		space += size
	}
	return space
}
