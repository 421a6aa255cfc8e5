// Package witness is a cluster member that runs no VMs: its vote keeps the quorum when one of two
// nodes is lost. It runs on any PC that both reach.
//
// Imports allowed: api/keys, api/v1, cluster/agent, cluster/agent/heartbeat, cluster/agent/journal,
// cluster/agent/link, cluster/core, cluster/core/state, cluster/keyupdate, storage/file.
package witness
