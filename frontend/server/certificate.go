package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"ringo/api/keys"
	"ringo/api/v1"
)

func (s *Server) certificateRoutes(r *routes) {
	users, acme, requested := s.control.Users, s.control.ACME, s.control.CertificateRequests
	certificateRequestRoutes(r, s.control)
	acmeRoutes(r, acme)
	add(r, v1.RoleView, operation(http.MethodGet, "/v1/certificates", "list-certificates", "List the TLS certificates for browsers"),
		listing(func() []v1.Certificate { return append(requested.List(), users.Certificates()...) }))
	add(r, v1.RoleAdminister, created(operation(http.MethodPost, "/v1/certificates", "set-certificate", "Add or renew a TLS certificate for browsers, on all nodes of the cluster")),
		func(ctx context.Context, in *body[v1.NewCertificate]) (*body[v1.AccessChange], error) {
			name, done, err := users.SetCertificate(ctx, in.Body.PEM)
			noteAudit(ctx, name, "")
			if err == nil {
				done.Warnings = append(done.Warnings, acme.Forget(ctx, name)...)
			}
			if err == nil && requested.Has(name) {
				done.Warnings = append(done.Warnings, "node "+requested.Self+" goes on with its own certificate for "+name+" until that expires or is deleted")
			}
			return bodyOf(done, err)
		})
	add(r, v1.RoleAdminister, operation(http.MethodDelete, "/v1/certificates/{name}", "delete-certificate", "Remove a TLS certificate for browsers"),
		func(ctx context.Context, in *struct {
			Name string `path:"name" maxLength:"255"`
		}) (*body[v1.AccessChange], error) {
			if requested.Has(in.Name) { // it hides the cluster's, which a second request deletes
				return bodyOf(v1.AccessChange{}, requested.Remove(in.Name))
			}
			warnings := acme.Forget(ctx, in.Name) // must come first, or the node would order the certificate again
			done, err := users.RemoveCertificate(ctx, in.Name)
			done.Warnings = append(done.Warnings, warnings...)
			return bodyOf(done, err)
		})
}

// ownCertificates holds the certificates that an administrator has installed.
type ownCertificates struct {
	present func() *keys.Node
	// requested returns those whose keys only this node has. They take precedence.
	requested func() []keys.Certificate

	mu     sync.Mutex
	of     []keys.Certificate // what loaded was made of
	loaded []tls.Certificate
}

// find returns a valid certificate for the host that a client asks for, or nil. ringoctl and other nodes
// trust only the installation's authority. They ask for the node's name or for none, and unlike
// browsers they name no application protocol.
func (o *ownCertificates) find(h *tls.ClientHelloInfo) *tls.Certificate {
	k := o.present()
	installed := slices.Concat(o.requested(), k.Certificates)
	if len(installed) == 0 || len(h.SupportedProtos) == 0 && (h.ServerName == "" || h.ServerName == k.Name) {
		return nil
	}
	address, _, _ := net.SplitHostPort(h.Conn.LocalAddr().String())
	all := o.load(installed)
	for i := range all {
		if leaf := all[i].Leaf; leaf.VerifyHostname(cmp.Or(h.ServerName, address)) == nil && time.Now().Before(leaf.NotAfter) {
			return &all[i]
		}
	}
	return nil
}

func (o *ownCertificates) load(all []keys.Certificate) []tls.Certificate {
	o.mu.Lock()
	defer o.mu.Unlock()
	if !slices.Equal(all, o.of) {
		o.of, o.loaded = all, nil
		for _, c := range all {
			if pair, err := c.Load(); err == nil { // a removed one has no content
				o.loaded = append(o.loaded, pair)
			}
		}
	}
	return o.loaded
}
