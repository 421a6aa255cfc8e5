package server

import (
	"context"
	"net/http"

	v1 "ringo/api/v1"
	"ringo/control"
)

// guestShutdown is the input of a task that shuts a guest down.
type guestShutdown struct {
	Named
	Change
	Body v1.GuestShutdown
}

// powerRoutes adds the power operations other than the plain actions.
func powerRoutes(r *routes, c *control.Control) {
	add(r, v1.RoleOperate, operation(http.MethodPost, "/v1/vms/{name}/boot", "boot-vm", "Start a VM from another device, or into the setup of its firmware, once"),
		func(_ context.Context, in *struct {
			Named
			Change
			Body v1.Boot
		}) (*body[v1.VM], error) {
			return bodyOf(c.Power.Boot(in.Name, in.Body, in.check))
		})
	add(r, v1.RoleOperate, accepted(operation(http.MethodPost, "/v1/vms/{name}/shutdown-and-wait", "shut-down-vm", "Shut a guest down, in a task that is done when the VM is off")),
		func(ctx context.Context, in *guestShutdown) (*body[v1.Task], error) {
			return taskBody(c.Power.StartShutdown(userOf(ctx), in.Name, in.Body, in.check))
		})
	add(r, v1.RoleOperate, accepted(operation(http.MethodPost, "/v1/vms/{name}/reboot", "reboot-vm", "Shut a guest down, and start it on the same node with its pending changes")),
		func(ctx context.Context, in *guestShutdown) (*body[v1.Task], error) {
			return taskBody(c.Power.StartReboot(userOf(ctx), in.Name, in.Body, in.check))
		})
	add(r, v1.RoleOperate, accepted(operation(http.MethodPost, "/v1/vms/{name}/hibernate", "hibernate-vm", "Save a VM's memory to a pool and power it off; its next start resumes it")),
		func(ctx context.Context, in *struct {
			Named
			Change
		}) (*body[v1.Task], error) {
			return taskBody(c.Power.StartHibernate(userOf(ctx), in.Name, in.check))
		})
	add(r, v1.RoleOperate, operation(http.MethodDelete, "/v1/vms/{name}/saved-state", "discard-saved-state", "Discard the memory of a hibernated VM; the guest may lose data"),
		func(_ context.Context, in *struct {
			Named
			Change
		}) (*nothing, error) {
			return nil, c.Power.DiscardSavedState(in.Name, in.check)
		})
}
