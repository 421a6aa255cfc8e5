package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

// Imports groups the requests by which a node imports VMs from vSphere or from
// a share.
type Imports struct{ c *Client }

// Imports returns the requests for imports.
func (c *Client) Imports() Imports { return Imports{c} }

// Search lists VMs of a vSphere server.
func (i Imports) Search(ctx context.Context, s v1.VSphereSearch) (v1.VSphereVMs, error) {
	return call[v1.VSphereVMs](ctx, i.c, http.MethodPost, "/v1/vsphere-searches", "", s)
}

// Plan says what an import would do, and changes nothing.
func (i Imports) Plan(ctx context.Context, n v1.NewImport) (v1.ImportPlan, error) {
	return call[v1.ImportPlan](ctx, i.c, http.MethodPost, "/v1/vm-import-plans", "", n)
}

// Start begins an import.
func (i Imports) Start(ctx context.Context, n v1.NewImport) (v1.Task, error) {
	return call[v1.Task](ctx, i.c, http.MethodPost, "/v1/vm-imports", "", n)
}
