// Package client is the Go client of the management API.
//
// The typed methods are grouped by resource: c.VMs().List(ctx),
// c.Cluster().Drain(ctx, d). A method that returns a v1.Task has only started
// the task; Client.Wait waits for its end. Do and Get reach any route.
//
// Imports allowed: api/errcode, api/keys, api/v1, api/rolling, internal/wait,
// storage/sparse.
//
// Sources: docs/reference/api.md.
package client
