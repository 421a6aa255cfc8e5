package server

import (
	"context"
	"net/http"
	"time"

	"ringo/api/v1"
	"ringo/control"
	"ringo/control/backup/repository"
)

func backupTargetRoutes(r *routes, c *control.Control) {
	const path = "/v1/backup-targets/{name}"
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/backup-targets", "list-backup-targets", "List the backup targets"), listing(c.BackupTargets.List))
	add(r, v1.RoleAdminister, operation(http.MethodPut, path, "put-backup-target", "Check a backup target, make a repository in an empty one, and define it on all nodes"),
		func(ctx context.Context, in *namedBody[v1.BackupTarget]) (*body[v1.Applied], error) {
			return bodyOf(c.BackupTargets.Put(ctx, userOf(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, path, "delete-backup-target", "Remove a backup target; its backups stay"),
		func(ctx context.Context, in *Named) (*body[v1.Applied], error) {
			return bodyOf(c.BackupTargets.Delete(ctx, userOf(ctx), in.Name))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/recovery-keys", "make-recovery-key", "Make a recovery key, which the node does not keep"),
		func(context.Context, *nothing) (*body[v1.RecoveryKey], error) {
			text, err := repository.NewKey()
			return bodyOf(v1.RecoveryKey{Text: text}, err)
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, path+"/backups", "list-backed-up", "List the VMs of which a target has backups"),
		func(ctx context.Context, in *Named) (*body[[]v1.BackedUp], error) {
			return listOf(c.BackupTargets.Catalog(ctx, in.Name))
		})
	add(r, v1.RoleAdminister, operation(http.MethodGet, path+"/backups/{vm}", "list-backups", "List a VM's backups on a target"),
		func(ctx context.Context, in *BackedUpVM) (*body[[]v1.Backup], error) {
			return listOf(c.BackupTargets.Backups(ctx, in.Name, in.VM))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodDelete, path+"/backups/{vm}/{time}", "delete-backup", "Delete a backup, in a task")),
		func(ctx context.Context, in *struct {
			OneBackup
			BreakHolds bool `query:"break-holds" doc:"delete it although a node that is gone holds it; a VM that such a node restores from it is lost"`
		}) (*body[v1.Task], error) {
			c.Files.CloseIdle(in.Name, in.VM+"/"+in.Time)
			return taskBody(c.BackupTargets.StartDelete(ctx, userOf(ctx), in.Name, in.VM, in.Time, in.BreakHolds))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPatch, path+"/backups/{vm}/{time}", "keep-backup", "Exempt a backup from pruning and deletion, or end that"),
		func(ctx context.Context, in *struct {
			OneBackup
			Body v1.BackupPatch
		}) (*body[v1.Backup], error) {
			return bodyOf(c.BackupTargets.Keep(ctx, in.Name, in.VM+"/"+in.Time, in.Body.Kept))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, path+"/backups/{vm}/{time}/notes", "set-backup-notes", "Replace or clear the notes of a backup"),
		func(ctx context.Context, in *struct {
			OneBackup
			Body v1.BackupNotes
		}) (*body[v1.Backup], error) {
			return bodyOf(c.BackupTargets.SetNotes(ctx, in.Name, in.VM+"/"+in.Time, in.Body.Notes))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, path+"/verifications", "verify-backup", "Read back all data of a backup, or of all backups of a VM, in a task")),
		func(ctx context.Context, in *namedBody[v1.BackupVerification]) (*body[v1.Task], error) {
			return taskBody(c.BackupTargets.StartVerify(userOf(ctx), in.Name, in.Body.Backup))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, path+"/restore-plans", "plan-restore", "Check a restore from a target, and say what it would do"),
		func(ctx context.Context, in *namedBody[v1.TargetRestore]) (*body[v1.RestorePlan], error) {
			return bodyOf(c.Restores.Plan(ctx, userOf(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, path+"/restores", "restore-from-target", "Restore a VM from a target, in a task")),
		func(ctx context.Context, in *namedBody[v1.TargetRestore]) (*body[v1.Task], error) {
			return taskBody(c.Restores.FromTarget(ctx, userOf(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, path+"/tests", "test-backup", "Restore a copy of a VM, boot it without a network, and delete it, in a task")),
		func(ctx context.Context, in *namedBody[v1.BackupTest]) (*body[v1.Task], error) {
			return taskBody(c.BackupTests.Start(ctx, userOf(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, vmPrefix+"/backup-disks", "attach-backup", "Give a VM the disks of a backup, read-only"),
		func(ctx context.Context, in *namedBody[v1.AttachBackup]) (*body[v1.Defined], error) {
			noteAudit(ctx, in.Name, "backup="+in.Body.Target+"/"+in.Body.Backup)
			return bodyOf(c.BackupDisks.Attach(ctx, in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, vmPrefix+"/backup-disks", "detach-backup", "Remove all disks of backups from a VM"),
		func(ctx context.Context, in *Named) (*body[v1.Defined], error) {
			return bodyOf(c.BackupDisks.Detach(ctx, in.Name))
		})
}

// BackedUpVM is the input of operations on a VM's backups on a target.
type BackedUpVM struct {
	Named
	VM string `path:"vm" maxLength:"63" pattern:"^\\w[\\w.-]*$"`
}

// OneBackup is the input of operations on a backup.
type OneBackup struct {
	BackedUpVM
	Time string `path:"time" maxLength:"40"`
}

func backupJobRoutes(r *routes, c *control.Control) {
	const path = "/v1/backup-jobs/{name}"
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/backup-jobs", "list-backup-jobs", "List the backup jobs"), listing(c.BackupJobs.List))
	add(r, v1.RoleAdminister, operation(http.MethodPut, path, "put-backup-job", "Define a backup job on all nodes"),
		func(ctx context.Context, in *namedBody[v1.BackupJob]) (*body[v1.Applied], error) {
			return bodyOf(c.BackupJobs.Put(ctx, userOf(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, path, "delete-backup-job", "Remove a backup job; its backups stay"),
		func(ctx context.Context, in *Named) (*body[v1.Applied], error) {
			return bodyOf(c.BackupJobs.Delete(ctx, userOf(ctx), in.Name))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, path+"/runs", "run-backup-job", "Have a job back up its VMs now; /v1/backup-status shows how far it is"),
		func(ctx context.Context, in *namedBody[v1.BackupRun]) (*body[v1.BackupsRequested], error) {
			return bodyOf(c.BackupJobs.RunNow(ctx, in.Name, in.Body))
		})
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/backup-status", "list-backup-status", "List each VM of each job, on all nodes, with its last good backup"),
		func(ctx context.Context, in *struct {
			Uncovered bool `query:"uncovered" doc:"add the VMs that no job takes"`
		}) (*body[[]v1.BackupStatus], error) {
			if in.Uncovered {
				return list(c.BackupJobs.Coverage(ctx)), nil
			}
			return list(c.BackupJobs.Status()), nil
		})
	add(r, v1.RoleView, operation(http.MethodGet, vmPrefix+"/backup-status", "get-backup-status", "List the jobs that back up a VM, with their last good backups"),
		func(_ context.Context, in *Named) (*body[[]v1.BackupStatus], error) {
			v, err := c.VMs.Find(in.Name)
			if err != nil {
				return nil, err
			}
			return list(c.BackupJobs.StatusOf(&v)), nil
		})
}

// backupMetrics adds the VMs that this node backs up. One without a backup has no age.
func (s *Server) backupMetrics(e *exposition) {
	all := s.control.BackupJobs.OwnStatus()
	gauge := func(name, help string, value func(v1.BackupStatus) (float64, bool)) {
		e.metric(name, "gauge", help, "vm", "backup_job")
		for _, x := range all {
			if v, ok := value(x); ok {
				e.value(v, x.VM, x.Job)
			}
		}
	}
	gauge("ringo_backup_age_seconds", "Time since a job's last good backup of a VM began.",
		func(x v1.BackupStatus) (float64, bool) { return time.Since(x.Made).Seconds(), x.Last != "" })
	gauge("ringo_backup_verified_age_seconds", "Time since a job has last completed reading back all its backups of a VM.",
		func(x v1.BackupStatus) (float64, bool) {
			return time.Since(x.AllVerified).Seconds(), !x.AllVerified.IsZero()
		})
	gauge("ringo_backups_damaged", "A job's backups of a VM that cannot be restored.",
		func(x v1.BackupStatus) (float64, bool) { return float64(x.Damaged), true })
}
