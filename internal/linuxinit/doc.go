// Package linuxinit has what the two programs of the driver pack need as Linux's init: the kernel's file systems, its
// modules, and vsock. They are cmd/driverinit and cmd/filesinit.
//
// Imports allowed: none.
package linuxinit
