// Package replicated provides small tables that all members of a cluster share, such as secrets and silences of
// alerts. The tables need no quorum, so a single node has them too. A witness never gets them. Each node keeps its
// copy encrypted on node.state.
//
// # Conflicts
//
// Any node may change any name, and the later change wins. Entries are ordered by their time stamp, then by node
// name, then by value, so all nodes pick the same winner in whatever order changes arrive. A change is always
// stamped later than the entry that it replaces, even if the node's clock is behind. Two concurrent changes of one
// name lose one of them, so most tables give each name a single writer.
//
// A deletion is an entry without a value, which is kept for tombstoneTime. A node that was off for longer brings
// the deleted value back.
//
// # Exchanges
//
// Each node numbers the entries that it accepts, and remembers up to which number each other member has them. It
// sends the rest, and retries until the member answers. Since that includes entries from other nodes, a change
// also spreads indirectly. After its start, a node asks each member for all entries; until one has answered,
// Tables.Current is false.
//
// Peers, which drives these exchanges, does the same for package users.
//
// # Space
//
// The tables may use a quarter of node.state. A node refuses its own changes beyond half of that, or beyond
// MaxBytes, which leaves room for what other nodes add meanwhile. Deletions are never refused.
package replicated
