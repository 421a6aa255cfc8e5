// Package control has each management operation of a node once. The console and the HTTP API
// both call it. It knows no HTTP: other nodes are reached through Peers.
//
// Local needs only the node, so a node without keys has it too. Control adds what needs keys or a
// cluster.
//
//	control/volume    pools, volumes, trash, imports and uploads
//	api/rolling   the steps of a rolling update
//	control/users     users, tokens and certificates, and their replication
//	control/task      background operations
//	control/event     the feed of change events
//	control/load      the load meter and its history
//	control/version   versions, preconditions and per-object locks
//	control/fault     errors with a status and advice
//
// Imports allowed: api/bundle, api/keys, api/v1, cluster/agent, cluster/agent/heartbeat, cluster/agent/link,
// cluster/core, cluster/core/place, cluster/core/state, cluster/keyupdate, cluster/member, hv/migrate,
// config/settings, control/event, control/fault, control/load, api/rolling, control/task, control/users,
// control/version, control/volume, hv, hv/cpuid, vcpu, control/backup, internal/limits, internal/oplock,
// internal/wait, machine/nvram, memory/backing, memory/budget, network/switch, node, node/admission,
// node/audit, node/diskmove, node/errdefs, node/health, node/install, node/log, node/migration, node/network,
// node/snapshot, node/store, node/vm, storage/block, storage/catalog, storage/clusterpool, storage/medium,
// storage/pool, storage/sparse.
package control
