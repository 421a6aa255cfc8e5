// Package fault turns errors into v1.Error: a status, what was found, and what helps.
//
// Imports allowed: api/bundle, api/v1, cluster/agent, cluster/agent/shared, cluster/core/state,
// cluster/member, hv/migrate, hv, internal/limits, memory/budget, node, node/admission, node/errdefs,
// node/install, node/log, node/migration, node/snapshot, node/storage, node/storage/hostdisk, node/store,
// node/vm, storage/block, storage/catalog, storage/clusterpool, storage/diskimage, storage/imagefile,
// storage/medium, storage/pool, storage/qcow2.
package fault
