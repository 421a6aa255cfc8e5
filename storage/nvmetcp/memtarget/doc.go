// Package memtarget is an NVMe/TCP subsystem with one namespace in memory, for tests. It has ANA,
// reservations, a keep-alive timer and faults, and runs under testing/synctest. It shares no code
// with the initiator, and ends a connection that breaks the protocol.
//
// Sources: see package nvmetcp.
//
// Imports allowed: none.
package memtarget
