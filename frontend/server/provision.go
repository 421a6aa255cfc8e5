package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func provisionRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/definitions", "create-vm-text", "Define a VM by a text as in ringo.yaml, or only check that"),
		func(ctx context.Context, in *body[v1.NewDefinition]) (*body[v1.Defined], error) {
			d, err := c.Editor.Define(in.Body)
			noteAudit(ctx, d.Name, "")
			return bodyOf(d, err)
		})
	add(r, v1.RoleAdminister, operation(http.MethodPatch, "/v1/vms/{name}", "patch-vm", "Change keys of a VM's definition and keep the rest of its text, or only check that"),
		func(ctx context.Context, in *namedChange[v1.VMPatch]) (*body[v1.Defined], error) {
			return bodyOf(c.Editor.Patch(ctx, in.Name, in.Body, in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/provision/check", "check-provision", "Show the definition of a new VM and the volume to upload, or say why it would be refused"),
		func(_ context.Context, in *body[v1.Provision]) (*body[v1.ProvisionPlan], error) {
			return bodyOf(c.Editor.CheckProvision(in.Body))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/provision", "provision-vm", "Create a VM with its disk from an image, an ISO, a template or another VM")),
		func(ctx context.Context, in *body[v1.Provision]) (*body[v1.Task], error) {
			return taskBody(c.Editor.StartProvision(userOf(ctx), in.Body))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/vms/{name}/rename", "rename-vm", "Rename a stopped VM; its snapshots and its identity stay")),
		func(ctx context.Context, in *namedChange[v1.Rename]) (*body[v1.Task], error) {
			return taskBody(c.Editor.StartRename(userOf(ctx), in.Name, in.Body.Name, in.check))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/vms/{name}/delete-with-disks", "delete-vm-with-disks", "Delete a stopped VM, and move the volumes that only it uses to the trash"),
		func(ctx context.Context, in *namedChange[v1.DeleteWithDisks]) (*body[[]v1.DeletedVolume], error) {
			return listOf(c.Editor.DeleteWithDisks(ctx, in.Name, in.Body, in.check))
		})
}
