// Package acmecert gets the web page's certificate from an ACME server, and renews it. A cluster has one
// account. Each node orders for its own names and answers the challenges itself; the result is stored like an
// uploaded certificate.
//
// Sources: RFC 8555 (ACME, http-01); RFC 8737 (tls-alpn-01).
package acmecert
