// Package nbdbridge serves a VM's disks or a volume by NBD on this PC, and gets their bytes from a node's API. So a node
// needs no further port, no further authentication, and none of the protocol's code.
//
// # A chain of backups
//
// A key names a chain. Each run with a key leaves a checkpoint on the node: the very snapshot that was served. The next
// run names it as its base, and is told what has changed since.
//
// The program that makes the backups may fail at any point, and must then be able to run again with the same base:
//
//  1. The base is deleted only after the program has succeeded, no request has failed, the node has confirmed that the
//     disks were of one instant, and the new checkpoint is printed.
//  2. After any failure the new checkpoint is deleted instead.
//  3. If neither happens, both stay. The next run deletes the one that it does not name, or else they expire.
package nbdbridge
