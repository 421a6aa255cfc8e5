// Package control wires the management operations of a node, which the console and the HTTP API both call.
// Each resource has a folder below it, named as its commands are. A package there lists its dependencies as fields
// of its type. None of these packages knows HTTP or imports this package.
//
// A part gets all its dependencies when it is constructed. Local needs only the node, so a node without keys has it
// too. Control adds what needs keys or a cluster.
package control
