package jobs

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/cluster/agent"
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
	var names, members []string
	leads, owners := !h.Cluster.Joined(), map[string]string{}
	share := schedule.Share{Unsure: !leads}
	if !leads {
		h.Cluster.View(func(v agent.View) {
			if share.Unsure = !v.Leased; share.Unsure {
				return
			}
			leads, members = v.Leader == h.Cluster.Self, v.Names()
			for _, x := range v.VMs {
				owners[x.Name] = x.Owner
			}
		})
	}
	for name, owner := range owners {
		if owner == h.Cluster.Self || owner == "" && leads {
			names = append(names, name)
		}
	}
	for _, v := range h.Node.VMs.List() {
		if !v.IsHA() && !v.IsIncoming() && !h.Tester.IsCopy(v.Name()) {
			names = append(names, v.Name())
		}
	}
	if leads {
		names = append(names, backup.SettingsName)
	}
	for _, name := range names {
		share.VMs = append(share.VMs, schedule.VM{Name: name, Tags: h.VMs.Tags(name)})
	}
	share.Departed = func(node string) bool { return leads && !slices.Contains(members, node) }
	share.Disks = h.disksOf
	share.Elsewhere = func(vm string) bool {
		_, ok := owners[vm]
		return ok
	}
	return share
}

// disksOf returns the names of a VM's disks, from the definition that an export would use now.
func (h *Host) disksOf(name string) (names []string, known bool) {
	var d *bundle.VM
	if v, err := h.Node.VMs.Find(name); err == nil {
		d = v.Definition()
		if !vm.IsOn(v.Status().State) {
			d = v.Latest()
		}
	} else if x := h.VMs.HAVM(name); x != nil {
		d, _ = h.Node.VMs.Validate(name, []byte(x.Definition)) // if it is invalid, the backup fails too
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
func (h *Host) DropBase(vm, owner string) {
	all, _ := h.Node.Snapshots.List(vm) // a VM that is gone has none
	for _, s := range all {
		if !strings.HasPrefix(s.Name, v1.BackupSnapshot+owner) {
			continue
		}
		if err := h.Snapshots.Delete(vm, s.Name); err != nil {
			h.Node.Log.Warnf("VM %s: the snapshot %s of a former backup job stays: %v", vm, s.Name, err)
		}
	}
}
