package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/control/backup"
	"ringo/control/backup/catalog"
	"ringo/control/backup/exports"
	"ringo/control/backup/repository"
	"ringo/control/backup/restore"
	"ringo/control/backup/schedule"
	"ringo/control/cluster/membership"
	"ringo/control/cluster/peers"
	"ringo/control/configuration"
	"ringo/control/snapshots"
	"ringo/control/user/users"
	"ringo/control/vm/vms"
	"ringo/control/volume"
	"ringo/internal/vmid"
	"ringo/memory/budget"
	"ringo/node"
	"ringo/node/vm"
)

// Host implements schedule.Host for this node.
type Host struct {
	Node       *node.Node
	Cluster    *peers.Cluster
	Users      *users.Registry
	Heap       *budget.Account
	Volumes    *volume.Manager
	Snapshots  *snapshots.Manager
	VMs        *vms.Manager
	Exports    *exports.Manager
	Shared     *configuration.Shared
	Settings   *configuration.Settings
	Membership *membership.Manager
	Targets    *catalog.Manager
	Tester     *restore.Tester
}

// Share implements schedule.Host. A node backs up its local VMs and the HA VMs that it runs. The leader
// also takes the HA VMs that are on no node, and the settings.
func (h *Host) Share() schedule.Share {
	joined := h.Cluster.Joined()
	d, _ := member.Read(h.Cluster.Member, h.duties)
	leads := d.leads || !joined
	share := schedule.Share{Unsure: joined && !d.leased}
	for _, v := range d.own {
		v.Tags = h.VMs.Tags(v.Subject().Ref().Selector())
		share.VMs = append(share.VMs, v)
	}
	for _, v := range h.Node.VMs.Local() {
		// The backups of a taken copy would pass for those of the VM that has taken its place.
		if !v.IsIncoming() && !h.Tester.IsCopy(v.Name()) && v.CheckNotTaken() == nil {
			share.VMs = append(share.VMs, schedule.VM{Name: v.Name(), Identity: backup.IdentityOf(v.Identity()), Tags: v.Latest().Tags})
		}
	}
	if leads {
		share.VMs = append(share.VMs, schedule.VM{Name: backup.SettingsName})
	}
	share.Departed = func(node string) bool { return leads && !slices.Contains(d.members, node) }
	share.Disks = h.disksOf
	protected := sync.OnceValue(func() []string { return slices.Sorted(slices.Values(d.protected)) }) // few calls need it
	share.Elsewhere = func(key string) bool {
		_, found := slices.BinarySearch(protected(), key)
		return found
	}
	return share
}

// duties is what the cluster's state says about this node's backups. It is empty without a lease.
type duties struct {
	leased    bool
	leads     bool
	members   []string
	own       []schedule.VM // the HA VMs that this node backs up
	protected []string      // the keys of all HA VMs
}

func (h *Host) duties(v agent.View) duties {
	if !v.Leased {
		return duties{}
	}
	d := duties{leased: true, leads: v.Leader == h.Cluster.Self, members: v.Names(), protected: make([]string, 0, len(v.VMs))}
	for _, x := range v.VMs {
		d.protected = append(d.protected, x.Ref().Key())
		if x.Owner == h.Cluster.Self || x.Owner == "" && d.leads {
			d.own = append(d.own, schedule.VM{Name: x.Name, Identity: backup.IdentityOf(x.Identity)})
		}
	}
	return d
}

// disksOf returns the names of a VM's disks, from the definition that an export would use now.
func (h *Host) disksOf(ref vmid.Ref) (names []string, known bool) {
	d := h.Node.VMs.Stored(ref.Selector())
	if v, absent := h.Node.VMs.Find(ref.Selector()); absent == nil && vm.IsOn(v.Status().State) {
		d = v.Definition()
	}
	if d == nil {
		return nil, false
	}
	for i := range d.Disks {
		names = append(names, d.Disks[i].Name())
	}
	return names, true
}

// Test implements schedule.Host.
func (h *Host) Test(ctx context.Context, j *bundle.BackupJob, id string) error {
	ended := make(chan error, 1)
	t, err := h.Tester.StartForJob(ctx, j, id, func(err error) { ended <- err })
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, t.Cancel)()
	return <-ended
}

// Connect implements schedule.Host.
func (h *Host) Connect(ctx context.Context, name string, hasBackups bool) (schedule.Session, error) {
	how := repository.OpenOrCreate
	if hasBackups {
		how = repository.Open // a NAS without its disk has an empty directory
	}
	t, err := h.Targets.Open(ctx, name, how)
	if errors.Is(err, repository.ErrNoRepository) {
		err = fmt.Errorf("%w, although backups were made there; to begin anew, add the target again", err)
	}
	if err != nil {
		return nil, err
	}
	return &backupSession{Host: h, Connection: t}, nil
}

// DropBase implements schedule.Host.
func (h *Host) DropBase(ref vmid.Ref, owner string) {
	now, err := h.VMs.Resolve(ref.Selector())
	if err != nil {
		return // a VM that is gone has no base
	}
	vm := now.Name
	all, _ := h.Node.Snapshots.List(vm) // it fails only if the VM has just gone
	for _, s := range all {
		if !strings.HasPrefix(s.Name, v1.BackupSnapshot+owner) {
			continue
		}
		if err := h.Snapshots.Delete(vm, s.Name); err != nil {
			h.Node.Log.Warnf("VM %s: the snapshot %s of a former backup job stays: %v", vm, s.Name, err)
		}
	}
}
