package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// Quota returns the user's quota, and how much of it is used.
func (a Access) Quota(ctx context.Context) (v1.QuotaUsage, error) {
	return Get[v1.QuotaUsage](ctx, a.c, "/v1/session/quota")
}

// Media lists the ISO images in the pools of a VM's node.
func (v VMs) Media(ctx context.Context, name string) ([]string, error) {
	return Get[[]string](ctx, v.c, vmPath(name)+"/media")
}

// Backups lists a VM's backups on all targets, the newest first. Client.Missing
// names the targets that did not answer.
func (v VMs) Backups(ctx context.Context, name string) ([]v1.Backup, error) {
	return Get[[]v1.Backup](ctx, v.c, vmPath(name)+"/backups")
}

// RestoreInPlace starts to replace a stopped VM by one of its backups.
func (v VMs) RestoreInPlace(ctx context.Context, name string, r v1.RestoreInPlace) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(name)+"/restore", "", r)
}
