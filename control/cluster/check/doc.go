// Package check validates a cluster, or a single node: its networks and the paths on them, its storage, clocks,
// versions and processors.
//
// One node gathers facts from all nodes, plans probes from these facts, and asks each node to run its probes. The
// findings are a pure function of the facts and the probes' results. A node that cannot take part is reported as
// not checked.
package check
