// Package control wires the management operations of a node, which the console and the HTTP API both call.
// Each resource has a package below it, whose type lists its dependencies as fields. None of them knows HTTP
// or imports this package.
//
// Local needs only the node, so a node without keys has it too. Control adds what needs keys or a cluster.
package control
