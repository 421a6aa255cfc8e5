// Package rename gives a network another name.
//
// A rename is decided by one write, of ringo.yaml or of the cluster's settings. That write keeps the old name among
// the network's former-names, and package bundle reads a former name as the present one. So whatever still has the old
// name is valid at every instant: an HA VM, a snapshot, a backup, or a VM of a node that is down.
//
// The rest only replaces old names, and can be repeated or left out without harm:
//
//  1. If each member defines the network by itself, a record in a replicated table has the others rename theirs. It is
//     deleted when all have.
//  2. When no such record is left, the definitions of HA VMs and the maps of replicas get the new name. Before that,
//     some member would not know it.
//  3. The quotas of owners get it once, with the request, because other clusters may share the users.
package rename
