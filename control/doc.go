// Package control has each management operation of a node once. The console and the HTTP API
// both call it. It knows no HTTP: other nodes are reached through Peers.
//
// Local needs only the node, so a node without keys has it too. Control adds what needs keys or a
// cluster.
//
//	control/volume    pools, volumes, trash, imports and uploads
//	api/rolling   the steps of a rolling update
//	control/users     users, tokens and certificates, and their replication
//	control/task      background operations
//	control/event     the feed of change events
//	control/load      the load meter and its history
//	control/version   versions, preconditions and per-object locks
//	control/fault     errors with a status and advice
package control
