// Package acmetest runs Debian's Pebble, an ACME server that really validates
// challenges. Its own DNS server resolves every name to 127.0.0.1.
//
// Imports allowed: none.
package acmetest
