// Package member makes a node a member of a cluster: it keeps the Raft log on a volume, talks to
// the other members, and runs the HA VMs that the cluster assigns to the node.
//
// Create makes a cluster on its first node. Another node gets an invitation from any member, and
// joins with it. The bootstrap config, from which a node finds its cluster again, is on its disk
// (docs/internals/cluster.md).
//
// Imports allowed: api/bundle, api/keys, api/v1, cluster/agent, cluster/agent/heartbeat,
// cluster/agent/journal, cluster/agent/link, cluster/agent/shared, cluster/core,
// cluster/core/state, cluster/keyupdate, hv/cpuid, internal/oplock, internal/wait, memory/backing, node,
// node/admission, node/health, node/log, node/migration, node/network, node/storage/hostdisk,
// node/storage/san, node/store, node/vm,
// storage/block, storage/catalog, storage/clusterpool, storage/part, storage/pool, storage/qos,
// storage/clusterpool/route, storage/state.
package member
