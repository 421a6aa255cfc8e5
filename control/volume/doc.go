// Package volume has the operations on pools and volumes: create, resize, delete, restore,
// import and upload. Each gives the volume a new version and publishes a change event.
//
// A volume's full name is POOL/NAME.
//
// Imports allowed: api/v1, control/event, control/fault, control/task, control/version,
// memory/budget, node, node/log, node/storage, storage/block, storage/diskimage, storage/imagefile,
// storage/pool, storage/sparse.
package volume
