// Package overcommit runs the dynamic VMs of a node in less RAM than they have together.
//
// Each has a reservation from admission control, and borrows the rest from the pool: the RAM that
// nobody has reserved. Every page that may not fit has a home in swap. A balancer gives each VM a
// target, and a reclaimer keeps part of the pool free by evicting pages, the cheapest first.
//
// Lock order: Manager.admitting, then Manager.mu, then a Guest; a Space's chunk, then an account, then the pool.
package overcommit
