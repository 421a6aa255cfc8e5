package server

import (
	"context"
	"fmt"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
	"ringo/control/imports/vsphere"
	"ringo/internal/limits"
)

func importRoutes(r *routes, c *control.Control) {
	// Searches and plans are audited too, since they make the node contact a server.
	note := func(ctx context.Context, n v1.NewImport) {
		name, source := "", "share="+n.Share
		if n.Choices != nil {
			name = n.Choices.Name
		}
		if n.VSphere != nil {
			source = fmt.Sprintf("vsphere=%s warm=%t shutdown=%t", auditedHost(n.VSphere), n.Warm, n.Shutdown)
		}
		noteAudit(ctx, name, source+" path="+limits.Cut(n.Path, limits.ProblemText))
	}
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/vsphere-searches", "search-vsphere", "List VMs of a vCenter Server or an ESXi host"),
		func(ctx context.Context, in *body[v1.VSphereSearch]) (*body[v1.VSphereVMs], error) {
			noteAudit(ctx, auditedHost(&in.Body.VSphere), "")
			return bodyOf(c.Imports.Search(ctx, in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodPost, "/v1/vm-import-plans", "plan-vm-import", "Describe a VM on vSphere or on a share, and show its obstacles, definition and volumes"),
		func(ctx context.Context, in *body[v1.NewImport]) (*body[v1.ImportPlan], error) {
			note(ctx, in.Body)
			return bodyOf(c.Imports.Plan(ctx, in.Body))
		})
	add(r, v1.RoleAdminister, accepted(operation(http.MethodPost, "/v1/vm-imports", "import-vm", "Import a VM from vSphere or from a share, in a task")),
		func(ctx context.Context, in *body[v1.NewImport]) (*body[v1.Task], error) {
			note(ctx, in.Body)
			return taskBody(c.Imports.Start(ctx, userOf(ctx), in.Body))
		})
}

// auditedHost returns a vSphere host for the audit log. It hides an invalid
// host, which may be a URL with a password.
func auditedHost(s *v1.VSphere) string {
	if !vsphere.IsHost(s.Host) {
		return "invalid"
	}
	return s.Host
}
