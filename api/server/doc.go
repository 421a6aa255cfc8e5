// Package server is the node's management API: HTTPS with JSON below /v1, events,
// consoles, and what Prometheus and load balancers ask for.
//
// A request passes these, in this order:
//
//	conns.go     how many connections there may be, and of whom
//	tls.go       TLS 1.3, with the installation's certificates
//	front.go     limits of size, panics, and all that needs no login
//	deadline.go  limits of time
//	access.go    who asks, by certificate, token or session
//	routes.go    the JSON operations, by huma, which also describes them
//	stream.go    what is no JSON: uploads, downloads, events, consoles
//
// Before access.go has found a user, nothing of a request is parsed but TLS, the head
// of the HTTP request, the two fields of a login and a token. The VMs do without this
// package: whatever fails in it, fails a request.
//
// Imports allowed: api/bundle, api/keys, cluster/member, node, api/v1, cluster, hv, storage.
//
// Sources: RFC 9110 sections 13.1.1 "If-Match" and 14 "Range Requests"; RFC 6265bis
// section 4.1.3 "Cookie Name Prefixes"; HTML Living Standard section 9.2
// "Server-sent events"; Prometheus documentation, "Exposition formats".
package server
