// Package hostdisk has the disks of the host and their partitions: their enumerated and stable
// names, who uses each, and the rule that no VM gets one with a pool or a node's settings.
package hostdisk
