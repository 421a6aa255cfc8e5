// Package shared implements the cluster's use of shared LUNs: the tie-break record on the quorum
// disk, and the fencing of a VM's LUNs by epoch.
package shared
