package control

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
	"ringo/control/backup/repository"
	"ringo/control/backupjob"
	"ringo/node/vm"
)

// backupHost is the node as the scheduler of backups sees it.
type backupHost struct {
	*env
	c *Control
}

// Jobs implements backupjob.Host.
func (h backupHost) Jobs() []bundle.BackupJob {
	if b := h.node.Config.Bundle(); b != nil {
		return b.BackupJobs
	}
	return nil
}

// Share implements backupjob.Host. A node backs up its local VMs and the HA VMs that it runs. The leader
// also takes the HA VMs that are on no node, and the settings.
func (h backupHost) Share() backupjob.Share {
	var names, members []string
	leads, owners := !h.inCluster(), map[string]string{}
	share := backupjob.Share{Unsure: !leads}
	if !leads {
		_ = h.member.View(func(v agent.View) {
			if share.Unsure = v.State == nil || !v.Leased; share.Unsure {
				return
			}
			leads, members = v.Leader == h.keys.Name, v.Names()
			for name, x := range v.VMs {
				owners[name] = x.Owner
			}
		})
	}
	for name, owner := range owners {
		if owner == h.keys.Name || owner == "" && leads {
			names = append(names, name)
		}
	}
	for _, v := range h.node.VMs.List() {
		if !v.IsHA() && !v.IsArriving() && !h.c.BackupTests.isCopy(v.Name()) {
			names = append(names, v.Name())
		}
	}
	if leads {
		names = append(names, backup.SettingsName)
	}
	for _, name := range names {
		share.VMs = append(share.VMs, backupjob.VM{Name: name, Tags: h.c.VMs.Tags(name)})
	}
	share.Departed = func(node string) bool { return leads && !slices.Contains(members, node) }
	share.Disks = h.disksOf
	share.Elsewhere = func(vm string) bool {
		_, ok := owners[vm]
		return ok
	}
	return share
}

// disksOf goes by the definition that an export would have.
func (h backupHost) disksOf(name string) (names []string, known bool) {
	var d *bundle.VM
	if v, err := h.node.VMs.Find(name); err == nil {
		if d = v.Definition(); !vm.IsOn(v.Status().State) {
			d = v.Latest()
		}
	} else if x := h.c.Settings.haVM(name); x != nil {
		d, _ = h.node.VMs.Validate(name, []byte(x.Definition)) // else its backup fails too
	}
	if d == nil {
		return nil, false
	}
	for i := range d.Disks {
		names = append(names, d.Disks[i].Name())
	}
	return names, true
}

// Test implements backupjob.Host.
func (h backupHost) Test(ctx context.Context, j *bundle.BackupJob, id string) error {
	ended := make(chan error, 1)
	t, err := h.c.BackupTests.start(ctx, h.systemUser(), j.Target, v1.BackupTest{Backup: id, Pool: j.TestPool}, func(err error) { ended <- err })
	if err != nil {
		return err
	}
	defer context.AfterFunc(ctx, t.Cancel)()
	return <-ended
}

// Connect implements backupjob.Host.
func (h backupHost) Connect(ctx context.Context, name string, hasBackups bool) (backupjob.Session, error) {
	how := repository.OpenOrCreate
	if hasBackups {
		how = repository.Open // a NAS without its disk has an empty directory
	}
	t, err := h.c.BackupTargets.open(ctx, name, how)
	if errors.Is(err, repository.ErrNoRepository) {
		err = fmt.Errorf("%w, although backups were made there; to begin anew, add the target again", err)
	}
	if err != nil {
		return nil, err
	}
	return &backupSession{backupHost: h, openTarget: t}, nil
}

// DropBase implements backupjob.Host.
func (h backupHost) DropBase(vm, owner string) {
	all, _ := h.node.Snapshots.List(vm) // a VM that is gone has none
	for _, s := range all {
		if !strings.HasPrefix(s.Name, v1.BackupSnapshot+owner) {
			continue
		}
		if err := h.local.Snapshots.Delete(vm, s.Name); err != nil {
			h.node.Log.Warnf("VM %s: the snapshot %s of a former backup job stays: %v", vm, s.Name, err)
		}
	}
}

// origin is the name of the cluster, or of the node.
func (e *env) origin() string {
	name := e.keys.Name
	if e.member != nil {
		_ = e.member.View(func(v agent.View) { // it fails outside a cluster
			if v.State != nil {
				name = v.State.Name
			}
		})
	}
	return name
}
