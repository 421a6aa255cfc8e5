package server

import (
	"context"
	"net/http"

	"ringo/api/v1"
	"ringo/control"
)

func certificateRequestRoutes(r *routes, c *control.Control) {
	const path = "/v1/certificate-request"
	requests := c.CertificateRequests
	add(r, v1.RoleAdminister, operation(http.MethodGet, path, "get-certificate-request", "Show this node's pending certificate request"),
		func(context.Context, *nothing) (*body[v1.CertificateRequest], error) {
			return bodyOf(requests.Pending())
		})
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, path, "request-certificate", "Make a key that never leaves this node, and a certificate request for it")),
		func(_ context.Context, in *body[v1.NewCertificateRequest]) (*body[v1.CertificateRequest], error) {
			return bodyOf(requests.Request(in.Body))
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, path, "cancel-certificate-request", "Discard the pending certificate request and its key"),
		func(context.Context, *nothing) (*nothing, error) { return nil, requests.Cancel() })
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, path+"/certificate", "install-certificate", "Install the certificate that answers the pending request")),
		func(ctx context.Context, in *body[v1.SignedCertificate]) (*body[v1.Certificate], error) {
			installed, err := requests.Install(in.Body.PEM)
			noteAudit(ctx, installed.Name, "")
			return bodyOf(installed, err)
		})
}
