// Package remote carries block requests over a connection between two nodes: redirected I/O, and
// the writes of a mirror to another node's disk. The caller has authenticated the connection.
//
// A connection serves one route and is never resumed. When it ends, its requests fail with
// block.ErrUnanswered, and storage/clusterpool/route decides when they may be repeated.
//
// The client limits the bytes in flight, and lowers that limit when its pings are delayed, so that
// the heartbeats on the same network do not queue behind data. docs/internals/cluster-pools.md has
// the frames.
//
// Imports allowed: internal/cork, storage/block, storage/layer.
package remote
