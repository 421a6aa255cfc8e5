// Package imports imports VMs from vSphere and from shares, each in a task. Package vmsource reads the sources.
//
// # Volumes
//
// A disk's base image is streamed into a new volume, and each delta is then written over it. No volume becomes
// usable until all of them have their final content, so a failure, a cancellation or a restart leaves none behind.
// The VM is defined last.
//
// # Warm imports
//
// A warm import copies a VM while it runs:
//
//  1. The first pass takes a snapshot and copies it.
//  2. Each further pass takes a new snapshot, copies the deltas between the two
//     snapshots, and removes the older one.
//  3. Once the VM is off, the last pass copies the remaining deltas.
//
// The deltas' own tables say what has changed. Changed-block tracking is therefore not required, and is never
// turned on. If it is on, the first pass reads only the blocks that it reports as used. If the host locks the
// files of a snapshot, the first pass reads an export of the snapshot instead, and the second pass is the last.
//
// A record is stored in a replicated table before the first snapshot is taken. It lets the node remove the
// snapshots even after a restart.
package imports
