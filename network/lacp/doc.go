// Package lacp is the Link Aggregation Control Protocol: it agrees with the switch at the
// other end which links form a bond. It carries no traffic itself.
//
// The actor is always active and has one aggregator. One goroutine runs the state machines
// of all its ports; frames are parsed by whoever receives them, and are untrusted.
//
// Imports allowed: network/ether.
//
// Follows IEEE Std 802.1AX (formerly 802.3ad), clauses 6.4 (LACP, version 1, with independent
// control of collecting and distributing) and 6.5 (the marker responder).
package lacp
