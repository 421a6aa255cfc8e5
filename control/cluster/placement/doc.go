// Package placement chooses nodes for running HA VMs, and migrates them there: to balance the load, or to drain
// a node.
package placement
