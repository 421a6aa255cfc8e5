// Package nuttest runs the server of Network UPS Tools on loopback, with its dummy driver and TLS.
//
// Imports allowed: none.
package nuttest
