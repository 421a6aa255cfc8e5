package client

import (
	"context"
	"net/http"

	v1 "ringo/api/v1"
)

// ShutDown starts a task that is done when the guest has shut down.
func (v VMs) ShutDown(ctx context.Context, name, version string, o v1.GuestShutdown) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(name)+"/shutdown-and-wait", version, o)
}

// Reboot starts a task that shuts the guest down, and starts it with its pending changes.
func (v VMs) Reboot(ctx context.Context, name, version string, o v1.GuestShutdown) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(name)+"/reboot", version, o)
}

// Hibernate starts a task that saves a VM's memory, and powers it off. Its next start resumes it.
func (v VMs) Hibernate(ctx context.Context, name, version string) (v1.Task, error) {
	return call[v1.Task](ctx, v.c, http.MethodPost, vmPath(name)+"/hibernate", version, nil)
}

// DiscardSavedState discards the saved memory of a hibernated VM, so that its
// next start is a cold boot. The guest may lose data.
func (v VMs) DiscardSavedState(ctx context.Context, name, version string) error {
	return v.c.Do(ctx, http.MethodDelete, vmPath(name)+"/saved-state", version, nil, nil)
}

// Boot starts a VM from one of v1.BootTargets. Later starts use the VM's boot
// order again.
func (v VMs) Boot(ctx context.Context, name, version, from string) (v1.VM, error) {
	return call[v1.VM](ctx, v.c, http.MethodPost, vmPath(name)+"/boot", version, v1.Boot{From: from})
}
