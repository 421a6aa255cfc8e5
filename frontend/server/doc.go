// Package server is the node's management API: HTTPS with JSON below /v1, events,
// consoles, and what Prometheus and load balancers ask for.
//
// A request passes these, in this order:
//
//	conns.go     how many connections there may be, and of whom
//	tls.go       TLS 1.3, with the installation's certificates
//	front.go     limits of size, panics, and all that needs no login
//	deadline.go  limits of time
//	auth         authentication by certificate, token or session
//	proxy        forwarding, if another node has to answer
//	rights.go    roles, their limit to some VMs, and the end of streams with them
//	admit.go     the body, and a share of the memory for requests by the estimate of cost.go
//	audit.go     the entry in the audit log
//	routes.go    the JSON operations, by huma, which also describes them
//	stream.go    uploads, downloads, events, consoles
//
// The handlers only translate: the operations are in package control.
//
// Before authentication only TLS, the HTTP header, the fields of a login and a token are
// parsed. VMs do not depend on this package: a failure in it fails only a request.
//
// Sources: RFC 9110 sections 13.1.1 "If-Match" and 14 "Range Requests"; HTML Living Standard
// section 9.2 "Server-sent events"; Prometheus documentation, "Exposition formats".
package server
