// Package replica keeps copies of the VMs of another installation, which it pulls through that one's
// exports. A replica is volumes, their snapshots and a manifest in a pool. It is no VM until it is
// promoted, so nothing can start it. All that the source sends is untrusted.
package replica
