// Package tang is a client of Tang servers. Bind creates a secret that Recover can reproduce only while the server
// answers. Neither the server nor the network learns it (the McCallum-Relyea exchange, on P-521), so plain HTTP is
// enough. The thumbprint of the server's signing key authenticates the server when a secret is bound.
//
// Imports allowed: none.
package tang
