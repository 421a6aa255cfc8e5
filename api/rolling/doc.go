// Package rolling has the steps of a rolling update: the order of the nodes, and the checks before
// and after each. A node runs them, or the client does for a node that cannot.
//
// Imports allowed: api/errcode, api/v1, internal/wait.
package rolling
