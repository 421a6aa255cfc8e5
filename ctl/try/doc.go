// Package try runs a node or a whole cluster in this PC's QEMU, for "ringoctl try". It creates the
// disks, keys and bundles, and for a cluster the network and the arrays.
package try
