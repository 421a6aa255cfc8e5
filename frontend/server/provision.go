package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
	"ringo/control/fault"
	"ringo/frontend/server/auth"
)

func provisionRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/definitions", "create-vm-text", "Define a VM by a text as in ringo.yaml, or only check that"),
		func(ctx context.Context, in *body[v1.NewDefinition]) (*body[v1.Defined], error) {
			d, err := c.Editor.Define(in.Body)
			noteAudit(ctx, d.Name, "")
			if err == nil {
				noteNewVM(ctx, c, d.Name)
			}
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
	add(r, v1.RoleOwn, onTemplate(operation(http.MethodPost, "/v1/vms/{name}/provision/check", "check-provision-from", "Show the definition of a new VM from this template or VM, or say why it would be refused")),
		func(ctx context.Context, in *namedBody[v1.Provision]) (*body[v1.ProvisionPlan], error) {
			n, err := provisionFrom(ctx, in)
			if err != nil {
				return nil, err
			}
			return bodyOf(c.Owners.CheckProvision(ctx, userOf(ctx), n))
		})
	add(r, v1.RoleOwn, onTemplate(accepted(operation(http.MethodPost, "/v1/vms/{name}/provision", "provision-vm-from", "Create a VM as a full or linked clone of this template or VM, on its node. A template whose disks are in cluster pools is also cloned on the node that the path names, and while its own is down"))),
		func(ctx context.Context, in *namedBody[v1.Provision]) (*body[v1.Task], error) {
			n, err := provisionFrom(ctx, in)
			if err != nil {
				return nil, err
			}
			return taskBody(c.Owners.StartProvision(ctx, userOf(ctx), n))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPut, "/v1/vms/{name}/template", "convert-vm", "Convert a stopped VM to a template, or a template to a VM"),
		func(ctx context.Context, in *namedChange[v1.Conversion]) (*body[v1.VM], error) {
			return bodyOf(c.Editor.Convert(ctx, in.Name, in.Body.Template, in.check))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/vms/{name}/rename", "rename-vm", "Rename a VM; its snapshots and its identity stay")),
		func(ctx context.Context, in *namedChange[v1.Rename]) (*body[v1.Task], error) {
			return taskBody(c.Editor.StartRename(userOf(ctx), in.Name, in.Body, in.check))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/vms/{name}/recover", "recover-vm", "Move a VM without HA from its lost node to this node, if its disks are shared")),
		func(ctx context.Context, in *namedBody[v1.Recover]) (*body[v1.Task], error) {
			return taskBody(c.Editor.StartRecover(ctx, userOf(ctx), in.Name, in.Body))
		})
	add(r, v1.RoleOwn, operation(http.MethodPost, "/v1/vms/{name}/delete-with-disks", "delete-vm-with-disks", "Delete a stopped VM, and move the volumes that only it uses to the trash"),
		func(ctx context.Context, in *namedChange[v1.DeleteWithDisks]) (*body[[]v1.DeletedVolume], error) {
			volumes, err := c.Editor.DeleteWithDisks(ctx, in.Name, in.Body, in.check)
			for i, v := range volumes {
				volumes[i].Kept = r.server.hideVMs(userOf(ctx), v.Kept)
			}
			return listOf(volumes, err)
		})
}

// provisionFrom returns the request's body, with From set to the VM that the
// path names.
func provisionFrom(ctx context.Context, in *namedBody[v1.Provision]) (v1.Provision, error) {
	n := in.Body
	if n.From != "" && n.From != in.Name {
		return n, fault.Field("from", "found %s, and the path has %s", n.From, in.Name)
	}
	n.From = in.Name
	if remote := auth.From(ctx).Lost; remote != nil { // the user's rights were checked on this one, and it may have a namesake
		n.From = remote.Ref().Selector()
	}
	return n, nil
}
