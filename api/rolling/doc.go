// Package rolling has the steps of a rolling update: the order of the nodes,
// and the checks before and after each. Normally a node runs the steps. The
// client runs them if the node cannot.
//
// Imports allowed: api/errcode, api/v1, internal/plural, internal/wait.
package rolling
