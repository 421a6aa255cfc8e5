// Package replica keeps copies of the VMs of another installation, which it pulls through that one's
// exports. A replica is volumes, their snapshots and manifests in a pool. It is no VM until it is
// promoted, so nothing can start it. All that the source sends is untrusted.
//
// Each recovery point has a manifest and a snapshot of each disk. The newest complete manifest lists the other
// points and their holds, so one commit adds a point, holds its predecessor and expires others. Release 0.3
// ignores that list: it continues from the newest point, and deletes the others. So there are none below level 0.4.
package replica
