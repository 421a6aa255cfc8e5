// Package logstore keeps a node's log across restarts, in blocks of 4 KiB on node.state.
//
// A block is never rewritten in place. Its longer version goes elsewhere, and the shorter one is free only when the
// longer one is stable. So a power cut loses no entry that was stored.
//
// A token bucket limits the writes. Entries wait in the log's memory meanwhile, where a source that floods displaces
// only its own. When the area is full, the boot with the most blocks loses its oldest. docs/internals/audit-log.md has
// the format.
package logstore
