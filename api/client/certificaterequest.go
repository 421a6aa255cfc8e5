package client

import (
	"context"
	"net/http"

	"ringo/api/v1"
)

const certificateRequestPath = "/v1/certificate-request"

// RequestCertificate has the node make a key, and a request for a certificate of that key.
func (a Access) RequestCertificate(ctx context.Context, n v1.NewCertificateRequest) (v1.CertificateRequest, error) {
	return call[v1.CertificateRequest](ctx, a.c, http.MethodPost, certificateRequestPath, "", n)
}

// CertificateRequest returns the node's pending request.
func (a Access) CertificateRequest(ctx context.Context) (v1.CertificateRequest, error) {
	return Get[v1.CertificateRequest](ctx, a.c, certificateRequestPath)
}

// CancelCertificateRequest discards the node's pending request and its key.
func (a Access) CancelCertificateRequest(ctx context.Context) error {
	return a.c.Do(ctx, http.MethodDelete, certificateRequestPath, "", nil, nil)
}

// InstallCertificate installs the certificate that answers the node's pending request.
func (a Access) InstallCertificate(ctx context.Context, pem string) (v1.Certificate, error) {
	return call[v1.Certificate](ctx, a.c, http.MethodPost, certificateRequestPath+"/certificate", "", v1.SignedCertificate{PEM: pem})
}
