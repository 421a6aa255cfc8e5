// Package poolsim is the simulation of cluster pools: the real catalog, routes, slabs, mirrors and
// private pools of two to five nodes, on the log, network and LUNs of package pooltest. It has only
// tests; docs/internals/simulations.md says what they do.
//
// Each seed runs in a process of testkit/deterministic, where goroutines switch only when they
// block. So the simulation's own state has no locks.
//
// Imports allowed: none.
package poolsim
