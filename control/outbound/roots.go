package outbound

import (
	"crypto/x509"
	"sync"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// loadPublicCAs installs Mozilla's CAs as the roots on a system that has none, such as a node. It runs on first
// use; importing package fallback would instead parse them at every boot.
var loadPublicCAs = sync.OnceFunc(func() {
	pool := x509.NewCertPool()
	for root := range bundle.Roots() {
		certificate, err := x509.ParseCertificate(root.Certificate)
		if err != nil {
			panic(err) // the bundle is constant, and a test loads it
		}
		pool.AddCertWithConstraint(certificate, root.Constraint)
	}
	x509.SetFallbackRoots(pool)
})
