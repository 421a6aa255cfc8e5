// Package cpuclaim decides whether a node can keep a VM's CPU reservation and pins. A node's admission and a cluster's
// placement both use it, so they agree.
//
// Imports allowed: internal/plural.
package cpuclaim
