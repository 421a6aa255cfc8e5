// Package backing computes how a dynamic VM is backed on a node. The node's admission control and
// the cluster's placement both use it, so that they agree.
//
// Imports allowed: none.
package backing
