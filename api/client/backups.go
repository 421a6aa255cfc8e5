package client

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"ringo/api/v1"
)

// Backups groups the requests for the backups that nodes make themselves, and
// for their targets and jobs.
type Backups struct{ c *Client }

// Backups returns the requests for backups.
func (c *Client) Backups() Backups { return Backups{c} }

func targetPath(name string) string { return "/v1/backup-targets/" + url.PathEscape(name) }
func jobPath(name string) string    { return "/v1/backup-jobs/" + url.PathEscape(name) }

// Targets lists the targets.
func (b Backups) Targets(ctx context.Context) ([]v1.BackupTarget, error) {
	return Get[[]v1.BackupTarget](ctx, b.c, "/v1/backup-targets")
}

// PutTarget adds or replaces a target. The secrets that it names must already
// exist.
func (b Backups) PutTarget(ctx context.Context, name string, t v1.BackupTarget) (v1.Applied, error) {
	return call[v1.Applied](ctx, b.c, http.MethodPut, targetPath(name), "", t)
}

// DeleteTarget removes a target. Its backups stay.
func (b Backups) DeleteTarget(ctx context.Context, name string) (v1.Applied, error) {
	return call[v1.Applied](ctx, b.c, http.MethodDelete, targetPath(name), "", nil)
}

// Jobs lists the jobs.
func (b Backups) Jobs(ctx context.Context) ([]v1.BackupJob, error) {
	return Get[[]v1.BackupJob](ctx, b.c, "/v1/backup-jobs")
}

// PutJob adds or replaces a job.
func (b Backups) PutJob(ctx context.Context, name string, j v1.BackupJob) (v1.Applied, error) {
	return call[v1.Applied](ctx, b.c, http.MethodPut, jobPath(name), "", j)
}

// DeleteJob removes a job. Its backups stay.
func (b Backups) DeleteJob(ctx context.Context, name string) (v1.Applied, error) {
	return call[v1.Applied](ctx, b.c, http.MethodDelete, jobPath(name), "", nil)
}

// Run asks a job to back up the given VMs now, or all of its VMs if vms is
// empty. Status shows them as requested until they are done.
func (b Backups) Run(ctx context.Context, job string, vms []string) (v1.BackupsRequested, error) {
	return b.RunWith(ctx, job, v1.BackupRun{VMs: vms})
}

// RunWith is Run with all options.
func (b Backups) RunWith(ctx context.Context, job string, r v1.BackupRun) (v1.BackupsRequested, error) {
	return call[v1.BackupsRequested](ctx, b.c, http.MethodPost, jobPath(job)+"/runs", "", r)
}

// Status returns a row for each VM of each job.
func (b Backups) Status(ctx context.Context) ([]v1.BackupStatus, error) {
	return Get[[]v1.BackupStatus](ctx, b.c, "/v1/backup-status")
}

// Coverage returns the rows of Status, and also a row for each VM that no job
// backs up. Nodes up to release 0.3 refuse the request.
func (b Backups) Coverage(ctx context.Context) ([]v1.BackupStatus, error) {
	return Get[[]v1.BackupStatus](ctx, b.c, "/v1/backup-status?uncovered=true")
}

// StatusOf returns a row for each job that backs up one VM.
func (b Backups) StatusOf(ctx context.Context, vm string) ([]v1.BackupStatus, error) {
	return Get[[]v1.BackupStatus](ctx, b.c, vmPath(vm)+"/backup-status")
}

// Catalog lists the VMs of which a target has backups.
func (b Backups) Catalog(ctx context.Context, target string) ([]v1.BackedUp, error) {
	return Get[[]v1.BackedUp](ctx, b.c, targetPath(target)+"/backups")
}

// List lists a VM's backups on a target.
func (b Backups) List(ctx context.Context, target, vm string) ([]v1.Backup, error) {
	return Get[[]v1.Backup](ctx, b.c, targetPath(target)+"/backups/"+url.PathEscape(vm))
}

// Delete starts a task that deletes a backup.
func (b Backups) Delete(ctx context.Context, target, id string) (v1.Task, error) {
	return call[v1.Task](ctx, b.c, http.MethodDelete, backupPath(target, id), "", nil)
}

// DeleteHeld is Delete for a backup that a node which is gone still holds.
func (b Backups) DeleteHeld(ctx context.Context, target, id string) (v1.Task, error) {
	return call[v1.Task](ctx, b.c, http.MethodDelete, backupPath(target, id)+"?break-holds=true", "", nil)
}

func backupPath(target, id string) string {
	vm, time, _ := strings.Cut(id, "/")
	return targetPath(target) + "/backups/" + url.PathEscape(vm) + "/" + url.PathEscape(time)
}

// Keep sets whether a backup is exempt from pruning and deletion.
func (b Backups) Keep(ctx context.Context, target, id string, kept bool) (v1.Backup, error) {
	return call[v1.Backup](ctx, b.c, http.MethodPatch, backupPath(target, id), "", v1.BackupPatch{Kept: kept})
}

// SetNotes replaces the notes of a backup.
func (b Backups) SetNotes(ctx context.Context, target, id, notes string) (v1.Backup, error) {
	return call[v1.Backup](ctx, b.c, http.MethodPut, backupPath(target, id)+"/notes", "", v1.BackupNotes{Notes: notes})
}

// Verify starts a task that reads back all data of a backup. The argument
// backup is a backup's ID, or a VM's name to verify all backups of that VM.
func (b Backups) Verify(ctx context.Context, target, backup string) (v1.Task, error) {
	return call[v1.Task](ctx, b.c, http.MethodPost, targetPath(target)+"/verifications", "", v1.BackupVerification{Backup: backup})
}

// PlanRestore checks a restore and returns what it would do. It changes
// nothing.
func (b Backups) PlanRestore(ctx context.Context, target string, r v1.TargetRestore) (v1.RestorePlan, error) {
	return call[v1.RestorePlan](ctx, b.c, http.MethodPost, targetPath(target)+"/restore-plans", "", r)
}

// Restore starts a task that restores a VM on the node that receives the
// request.
func (b Backups) Restore(ctx context.Context, target string, r v1.TargetRestore) (v1.Task, error) {
	return call[v1.Task](ctx, b.c, http.MethodPost, targetPath(target)+"/restores", "", r)
}

// Test starts a task that boots a restored copy of a VM on the node that
// receives the request.
func (b Backups) Test(ctx context.Context, target string, t v1.BackupTest) (v1.Task, error) {
	return call[v1.Task](ctx, b.c, http.MethodPost, targetPath(target)+"/tests", "", t)
}

// Attach gives a VM the disks of a backup, read-only.
func (b Backups) Attach(ctx context.Context, vm string, a v1.AttachBackup) (v1.Defined, error) {
	return call[v1.Defined](ctx, b.c, http.MethodPost, vmPath(vm)+"/backup-disks", "", a)
}

// Detach removes all disks that Attach has given a VM.
func (b Backups) Detach(ctx context.Context, vm string) (v1.Defined, error) {
	return call[v1.Defined](ctx, b.c, http.MethodDelete, vmPath(vm)+"/backup-disks", "", nil)
}
