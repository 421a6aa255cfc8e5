// Package backupjob runs the backup jobs of a node. It keeps no queue: a VM is due when its job has had a
// scheduled time since the VM's last good backup, which all nodes know from a replicated table. So a job
// catches up by itself after a failover, a migration, a restart or an outage of its target.
package backupjob
