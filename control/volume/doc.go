// Package volume has the operations on pools and volumes: create, resize, clone, delete, restore,
// import and upload. Each gives the volume a new version and publishes a change event.
//
// A volume's full name is POOL/NAME.
//
// Imports allowed: api/v1, control/event, control/fault, control/task, control/version, internal/limits,
// internal/wait, memory/budget, node, node/log, node/storage, storage/block, storage/catalog,
// storage/clusterpool, storage/diskimage, storage/imagefile, storage/pool, storage/sparse.
package volume
