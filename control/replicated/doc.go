// Package replicated provides small tables that all members of a cluster share, such as secrets and silences of
// alerts. The tables need no quorum, so a single node has them too. A witness never gets them. Each node keeps its
// copy encrypted on node.state. docs/internals/replicated-state.md has the formats and the limits.
//
// # Conflicts
//
// Any node may change any name, and the later change wins. Entries are ordered by their time stamp, then by node
// name, then by value, so all nodes pick the same winner in whatever order changes arrive. A change is always
// stamped later than the entry that it replaces, even if the node's clock is behind. Two concurrent changes of one
// name lose one of them, so most tables give each name a single writer.
//
// # Invariants
//
//  1. A node sends only its own changes, once to each member (exchange.go).
//  2. Whatever that leaves out is found by a comparison of digests (compare.go).
//  3. A change is appended to the stored text. Only its writer stores an amendment at once (save.go).
//  4. A deletion is an entry without a value. It is forgotten only after every member has had it (deletions.go).
//  5. A node checks only its own changes against the limits, and never refuses a deletion (limits.go).
//
// # Classic tables
//
// Below level 0.5 the tables are classic: they behave as in release 0.4. A node passes every change on to all others,
// stores all entries as JSON at each change, and forgets a deletion after 90 days.
//
// Peers, which drives the exchanges, does the same for package users.
package replicated
