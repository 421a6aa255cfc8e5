// Package task runs long operations in the background, and publishes their progress.
//
// Imports allowed: api/v1, control/event, control/fault, control/version, internal/limits, memory/budget,
// node/errdefs, node/log, storage/sparse.
package task
