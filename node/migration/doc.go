// Package migration is the migration of running and stopped VMs between nodes: the precheck, what the source and the
// destination do with the VM and its volumes and snapshots, and the recovery of a migration that a restart or a
// lost connection has left in doubt. hv/migrate has the protocol and the copying.
//
// The migration of a local VM is committed by the destination's record (incoming.Activate). That
// of an HA VM is committed by an entry of the cluster log (Manager.MigrateHA).
package migration
