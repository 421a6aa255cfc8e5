// Package migration is the migration of running and stopped VMs between nodes: the precheck, what the source and the
// destination do with the VM and its volumes and snapshots, and the recovery of a migration that a restart or a
// lost connection has left in doubt. hv/migrate has the protocol and the copying.
//
// The destination's record commits the migration of a local VM (incoming.Activate). An entry of the cluster log commits
// the migration of an HA VM (Manager.MigrateHA). docs/internals/migration-protocol.md has the failure cases.
package migration
