// Package witness is a cluster member that runs no VMs: its vote keeps the quorum when one of two
// nodes is lost. It runs on any PC that both reach.
package witness
