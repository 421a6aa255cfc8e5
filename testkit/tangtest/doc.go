// Package tangtest runs Debian's Tang server for each connection of a listener, as inetd does.
//
// Imports allowed: none.
package tangtest
