// Package replica keeps copies of another installation's VMs, which it pulls through that installation's exports.
// A replica consists of volumes, their snapshots, and manifests, all in a pool. It is not a VM until it is
// promoted, so nothing can start it. Everything that the source sends is untrusted.
//
// # Syncs
//
// An instant is the source VM at one time: a manifest, and a snapshot of each disk. A sync takes four steps:
//
//  1. It opens an export at the source, based on the last sync's snapshot.
//  2. It reverts the volumes to the last instant, and writes the changes.
//  3. It closes the export, because only then does the source confirm that what
//     it sent was valid.
//  4. It takes snapshots of the volumes, and commits a new manifest.
//
// A manifest appears atomically, and only after the snapshots that it names. The newest complete manifest is
// therefore always usable, whatever the volumes contain. A long sync also commits partial instants, from which it
// can resume. If a commit fails, it may still have taken effect, so the sync deletes nothing afterwards.
//
// # Who may write
//
// Within a node, a slot serializes the operations on a replica. Between nodes, the lock is a volume that the
// writer keeps open. In a cluster pool, another node can take it over only once the holder is fenced. The holder
// writes to the lock before each step that could harm a successor.
//
// # Recovery points
//
// A recovery point is a complete instant that is retained. The newest complete manifest lists the other points and
// their holds, so one commit adds a point, holds its predecessor and expires others. Release 0.3 ignores that
// list: it continues from the newest point, and deletes the others. Earlier points are therefore kept only from
// level 0.4 on.
//
// # Promotion
//
// A promotion reverts the volumes to the chosen point, commits a manifest that marks the replica as being
// promoted, and then defines the VM. No sync touches the volumes after that mark. Repeating an interrupted
// promotion completes it.
package replica
