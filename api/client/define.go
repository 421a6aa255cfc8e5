package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// Define creates a VM from YAML, or only checks the YAML if d asks for that.
func (v VMs) Define(ctx context.Context, d v1.NewDefinition) (v1.Defined, error) {
	return call[v1.Defined](ctx, v.c, http.MethodPost, "/v1/definitions", "", d)
}

// Patch changes keys of a definition, and keeps the rest of its text.
func (v VMs) Patch(ctx context.Context, name, version string, p v1.VMPatch) (v1.Defined, error) {
	return call[v1.Defined](ctx, v.c, http.MethodPatch, vmPath(name), version, p)
}

// CheckProvision returns what Provision would make, or why it would fail.
func (v VMs) CheckProvision(ctx context.Context, p v1.Provision) (v1.ProvisionPlan, error) {
	return call[v1.ProvisionPlan](ctx, v.c, http.MethodPost, "/v1/provision/check", "", p)
}

// Provision starts to make a VM with its disk.
func (v VMs) Provision(ctx context.Context, p v1.Provision) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, "/v1/provision", "", p)
}

// CheckProvisionFrom checks a request to clone the VM from, and returns the
// plan. The node that holds that VM answers.
func (v VMs) CheckProvisionFrom(ctx context.Context, from string, p v1.Provision) (v1.ProvisionPlan, error) {
	return call[v1.ProvisionPlan](ctx, v.c, http.MethodPost, vmPath(from)+"/provision/check", "", p)
}

// ProvisionFrom starts a task that creates a clone of the VM from. The task
// runs on the node that holds that VM.
func (v VMs) ProvisionFrom(ctx context.Context, from string, p v1.Provision) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(from)+"/provision", "", p)
}

// Convert turns a stopped VM into a template, or a template into a VM.
func (v VMs) Convert(ctx context.Context, name, version string, template bool) (v1.VM, error) {
	return call[v1.VM](ctx, v.c, http.MethodPut, vmPath(name)+"/template", version, v1.Conversion{Template: template})
}

// Rename starts to give a stopped VM another name.
func (v VMs) Rename(ctx context.Context, name, version, to string) (v1.Task, error) {
	return v.RenameWith(ctx, name, version, v1.Rename{Name: to})
}

// RenameWith starts a task that renames a VM. Unlike Rename, it takes all
// options of v1.Rename.
func (v VMs) RenameWith(ctx context.Context, name, version string, r v1.Rename) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(name)+"/rename", version, r)
}

// Recover starts a task that moves a VM without HA from its lost node to the node that answers.
func (v VMs) Recover(ctx context.Context, name string, r v1.Recover) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(name)+"/recover", "", r)
}

// DeleteWithDisks deletes a stopped VM, and moves the volumes that only it uses to the trash.
func (v VMs) DeleteWithDisks(ctx context.Context, name, version string, d v1.DeleteWithDisks) ([]v1.DeletedVolume, error) {
	return call[[]v1.DeletedVolume](ctx, v.c, http.MethodPost, vmPath(name)+"/delete-with-disks", version, d)
}
