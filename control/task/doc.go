// Package task runs long operations in the background, and publishes their progress.
//
// Imports allowed: api/v1, control/event, control/fault, control/version, memory/budget,
// node/errdefs, node/log, storage/sparse.
package task
