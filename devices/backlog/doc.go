// Package backlog keeps the frames that wait for a guest's NIC, in memory that is borrowed from the
// VM's budget only while there are any.
//
// Imports allowed: memory/budget, network/ether.
package backlog
