// Package nest is what both backends need to run a hypervisor (L1) and its guest (L2) in a VM: the run
// loop's caches of L1's pages and of shadow roots, and the Go side that fills them.
//
// Imports allowed: memory, vcpu, x86.
package nest
