// Package hostdisk has the disks of the host and their partitions: their enumerated and stable
// names, who uses each, and the rule that no VM gets one with a pool, a node's settings or the boot medium.
package hostdisk
