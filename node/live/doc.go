// Package live restarts a node under its running VMs. Their memory stays in place, and the rest of their state passes to
// the next start in records.
//
// One rule comes before all else: a guest continues at most once, from exactly the state in which it stopped, with every
// completed write on its disks. If that is in doubt, it boots as after a power cut.
//
// docs/internals/live-restart.md has the steps and the format.
package live
